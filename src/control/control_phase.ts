/** The phases of `ControlThread`, from the start to the end of a node. */
export type Phase =
  | 'starting'
  | 'awaiting quorum'
  | 'opening'
  | 'listening'
  | 'registering'
  | 'electing'
  | 'ready'
  | 'handing over'
  | 'stopping'
  | 'leaving'
  | 'ended';
