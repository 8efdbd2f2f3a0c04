/** What this node knew when it accepted a request for a certificate. */
export interface Grant {
  readonly leaderId: number;
  readonly voterIds: readonly number[];
  readonly topologyVersion: number;
  /** Empty for the renewal of a member. */
  readonly tokenId: string;
  /** Whether the certificate is for one of the voters. */
  readonly isForVoter: boolean;
}

/** Questions to a controller, which may be this node. Each gets null if there is no response. */
export interface Witnesses {
  members(nodeId: number, answered: (view: Pick<Grant, 'leaderId' | 'topologyVersion'> | null) => void): void;
  tokens(nodeId: number, answered: (list: { readonly tokens: readonly Pick<Grant, 'tokenId'>[] } | null) => void): void;
}

/**
 * Finds out whether a grant still holds, and calls `done` once. A controller that was paused or cut off can have missed
 * that a token was revoked or a member has left, and a certificate cannot be taken back. So a majority must still name
 * the same leader, and that leader must have the same members and the token.
 *
 * A voter renews without that. After a jump of the clocks its certificate is invalid, so nobody could ask it, and no
 * certificate would ever be issued again. It gains nothing that it could not have had just before it left.
 */
export function confirmGrant(grant: Grant, witnesses: Witnesses, done: (holds: boolean) => void): void {
  const { leaderId, voterIds } = grant;
  if (grant.isForVoter && grant.tokenId === '') return done(true);
  const majority = Math.floor(voterIds.length / 2) + 1;
  let agreed = 0;
  let open = voterIds.length;
  if (open === 0) return done(false);
  for (const id of voterIds) {
    witnesses.members(id, (view) => {
      open--;
      if (view?.leaderId === leaderId && ++agreed === majority) askLeader(grant, witnesses, done);
      else if (open === 0 && agreed < majority) done(false);
    });
  }
}

function askLeader(
  { leaderId, topologyVersion, tokenId }: Grant,
  witnesses: Witnesses,
  done: (holds: boolean) => void,
): void {
  witnesses.members(leaderId, (view) => {
    if (view?.leaderId !== leaderId || view.topologyVersion !== topologyVersion) return done(false);
    if (tokenId === '') return done(true);
    witnesses.tokens(leaderId, (list) => done(list?.tokens.some((token) => token.tokenId === tokenId) ?? false));
  });
}
