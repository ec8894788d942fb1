/** Measures and pads text in a terminal's columns. A Japanese character takes two, and an accent or a colour none. */
import stringWidth from "string-width";

export function widthOf(text: string): number {
  // A bundle loads the package at its first call, which takes a tenth of a short command's time.
  return /^[ -~]*$/.test(text) ? text.length : stringWidth(text);
}

export function alignLeft(text: string, width: number): string {
  return text + padding(text, width);
}

export function alignRight(text: string, width: number): string {
  return padding(text, width) + text;
}

/** The longest start of `text` that fits into `width` columns. */
export function cutToWidth(text: string, width: number): string {
  if (widthOf(text) <= width) return text;
  let left = width;
  for (const { segment, index } of new Intl.Segmenter().segment(text)) {
    left -= widthOf(segment);
    if (left < 0) return text.slice(0, index);
  }
  return text;
}

function padding(text: string, width: number): string {
  return " ".repeat(Math.max(0, width - widthOf(text)));
}
