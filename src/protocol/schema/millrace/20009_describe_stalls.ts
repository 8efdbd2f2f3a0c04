import { array, bool, int16, int32, int64, message, string, type Decoded } from '../../schema_language.ts';

/** Asks what cannot make progress, and why. Threads ask each other with it too. */
export const describeStallsRequest = message('DescribeStallsRequest', {
  apiKey: 20_009,
  versions: '0',
  flexible: '0+',
  listeners: ['controller', 'broker'],
  fields: {
    /** Whether the node asks all others too. That can take three seconds. */
    ofAllNodes: bool(),
  },
});

export const describeStallsResponse = message('DescribeStallsResponse', {
  apiKey: 20_009,
  versions: '0',
  flexible: '0+',
  fields: {
    errorCode: int16(),
    errorMessage: string({ nullable: '0+' }),
    stalls: array({
      nodeId: int32(),
      /** What waits, why, and what to do. The log of the node has the same sentence. */
      message: string(),
      fields: array({ name: string(), value: string() }),
      durationMs: int64(),
      /** A `StallKind`, perhaps of a newer version. Empty if an older Millrace has reported or passed on the stall. */
      kind: string({ tag: 0 }),
    }),
    /** Number of further stalls, which are only in the logs. */
    omitted: int32(),
    /** Nodes that have not told their stalls: they are down, or are Apache Kafka or an older Millrace. */
    silentNodes: array(int32()),
    /** The node that tells its condition in the next fields. −1 if all nodes were asked, and from an older Millrace. */
    nodeId: int32({ default: -1, tag: 0 }),
    /** Why no other node should stop now, in words that follow "node 1". Empty if the node is well. */
    ailment: string({ tag: 1 }),
    /** The end of the node's metadata log, and of the part that it has applied. */
    metadataEnd: int64({ tag: 2 }),
    appliedEnd: int64({ tag: 3 }),
    /** True if the lease of the node's metadata does not hold. Just after a freeze or a sleep, the node can still seem well. */
    doubtsMetadata: bool({ tag: 4 }),
  },
});
type Response = Decoded<typeof describeStallsResponse>;
export type NodeCondition = Pick<Response, 'nodeId' | 'ailment' | 'metadataEnd' | 'appliedEnd' | 'doubtsMetadata'>;
type Stall = Response['stalls'][number];
/** Code that only shows stalls needs no kinds. */
export type DescribeStallsResponse = Omit<Response, keyof NodeCondition | 'stalls'> & {
  readonly stalls: readonly (Omit<Stall, 'kind'> & Partial<Pick<Stall, 'kind'>>)[];
};

export const DESCRIBE_STALLS = { request: describeStallsRequest, response: describeStallsResponse };
