/** The authority part of a URL. */

/** "HOST:PORT", with brackets around an IPv6 address. */
export function authority(host: string, port: number): string {
  return `${host.includes(":") ? `[${host}]` : host}:${port}`;
}
