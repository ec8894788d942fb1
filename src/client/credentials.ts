/** The credentials that a client can authenticate with. */
export type Credentials = Password | SignedToken;

export interface Password {
  readonly username: string;
  readonly password: string;
}

/** A `Login` (login.ts) shared by several clients. This opaque type keeps Node's types out of the public API. */
export interface SharedLogin {
  readonly isShared: true;
}

/**
 * A JSON Web Token obtained elsewhere, for a server with `--auth-token=jwt`. The client cannot renew it when it
 * expires.
 */
export interface SignedToken {
  readonly token: string;
}
