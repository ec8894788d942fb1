/** The calls and streams in flight on one route. */

export interface RouteUser {
  /** The index in its `RouteUsers`, which alone may modify it; -1 if it is in none. */
  slot: number;
  /** Called repeatedly while the route is faulty, so that the user can turn to another one. */
  failOver(): void;
}

/** An unordered set. Every call enters and leaves it, and a `Set` would hash each one and keep rebuilding its table. */
export class RouteUsers {
  readonly #users: RouteUser[] = [];

  get size(): number {
    return this.#users.length;
  }

  add(user: RouteUser): void {
    user.slot = this.#users.push(user) - 1;
  }

  delete(user: RouteUser): void {
    if (user.slot < 0) return;
    const last = this.#users.pop() as RouteUser;
    if (last !== user) {
      last.slot = user.slot;
      this.#users[user.slot] = last;
    }
    user.slot = -1;
  }

  failOver(): void {
    for (const user of [...this.#users]) if (user.slot >= 0) user.failOver();
  }
}
