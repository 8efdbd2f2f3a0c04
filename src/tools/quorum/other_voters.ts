import { addressText, type Address } from '../../config/address.ts';
import { plainSettings } from '../common/client_settings.ts';
import { speaksTls } from '../common/tls_probe.ts';
import { askQuorum, interview } from './quorum_question.ts';

/** What a command without a login can learn from the other voters. */
interface OtherVoters {
  readonly clusterId?: string | null;
  readonly leaderId?: number;
  /** The address of a voter that runs, but does not say who leads, for example because it needs TLS or a login. */
  readonly uncertain?: string | undefined;
}

export type AskVoters = (servers: readonly Address[]) => Promise<OtherVoters>;

/** Asks the voters at these addresses for their leader. */
export const askVoters: AskVoters = async (servers) => {
  const settings = plainSettings(servers, REQUEST_TIMEOUT_MS);
  const status = await askQuorum(settings);
  if (status.kind === 'led') return status;
  using opened = new DisposableStack();
  const areUncertain = await Promise.all(
    servers.map(async (address) => {
      const { isController, isLeaderless } = await interview(address, settings, opened);
      // An accepted connection proves nothing, because a proxy also accepts those for a lost node.
      return isController ? !isLeaderless : speaksTls(address, REQUEST_TIMEOUT_MS);
    }),
  );
  return { uncertain: servers.map(addressText).find((_, at) => areUncertain[at]) };
};

const REQUEST_TIMEOUT_MS = 5000;
