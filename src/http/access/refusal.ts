/** Why a client may not see something. */
export interface Refusal {
  readonly status: 401 | 403 | 429 | 503;
  /** For the client. It does not reveal whether a user exists. */
  readonly why: string;
  readonly headers?: Record<string, string>;
  /** True if the client has not tried to log in, or cannot yet. It still gets the metrics that name nobody. */
  readonly isAnonymous?: boolean;
}
