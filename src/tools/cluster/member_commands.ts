import { visibleText } from '../../base/visible_text.ts';
import { LEAVE } from '../../protocol/schema/millrace/20002_leave.ts';
import { DESCRIBE_MEMBERS, Liveness } from '../../protocol/schema/millrace/20004_describe_members.ts';
import { DESCRIBE_STALLS } from '../../protocol/schema/millrace/20009_describe_stalls.ts';
import type { ClientSettings } from '../common/client_settings.ts';
import { factsOf, FAILED, printResult, resultOf, type Result } from '../common/command_result.ts';
import { ask } from '../common/first_server.ts';
import type { Output } from '../common/output.ts';
import type { MemberCommand, MemberRequest } from './member_arguments.ts';
import { isSettled, leaveNote, leaveText, membersText } from './member_text.ts';
import { shownStalls, stallsText } from './stall_text.ts';

/** Executes `millrace cluster status` or `millrace leave`. Returns the exit code. */
export function administerMembers({ command, client }: MemberRequest, output: Output): Promise<number> {
  return printResult(client, output, (settings) => execute(command, settings));
}

async function execute(command: MemberCommand, settings: ClientSettings): Promise<Result | string> {
  switch (command.kind) {
    case 'describe cluster':
      return describeCluster(settings, command.failsOnStalls === true);
    case 'leave': {
      const { isCancelled, acceptsDataLoss = false } = command;
      const body = { nodeId: command.nodeId ?? THE_ASKED_NODE, isCancelled, acceptsDataLoss };
      // Without an id, the node that answers leaves. The next address must not stand in for a node that is down.
      const servers = command.nodeId === null ? settings.servers.slice(0, 1) : settings.servers;
      return resultOf(await ask({ ...settings, servers }, LEAVE, body), {
        textOf: ({ nodeId }) => leaveText(nodeId, isCancelled),
        noteOf: ({ note }) => leaveNote(note, acceptsDataLoss),
      });
    }
  }
}

/**
 * Asks for the members and the stalls side by side, because each can take seconds while a node hangs.
 *
 * @param failsOnStalls off unless asked for: scripts restart nodes by the exit code, and one slow client can cause a stall
 */
async function describeCluster(settings: ClientSettings, failsOnStalls: boolean): Promise<Result | string> {
  const [members, survey] = await Promise.all([
    ask(settings, DESCRIBE_MEMBERS, { checksLiveness: true }, SURVEY_MS),
    ask(settings, DESCRIBE_STALLS, { ofAllNodes: true }, SURVEY_MS),
  ]);
  // An older node knows only the members. If the active controller cannot be asked for those, the stalls may say why.
  const { omitted, stalls: reported } = typeof survey === 'string' ? NO_SURVEY : survey;
  const stalls = shownStalls(reported);
  if (typeof members === 'string') {
    if (stalls.length === 0) return members;
    const note = `millrace: ${visibleText(members)}\n`;
    return { text: stallsText(stalls, omitted, []), note, facts: { stalls }, exitCode: FAILED };
  }
  const untold = [...members.nodes, ...members.otherNodes]
    .filter(({ liveness }) => liveness !== Liveness.DEAD)
    .map(({ nodeId }) => nodeId)
    .filter((id) => typeof survey === 'string' || survey.silentNodes.includes(id));
  return {
    text: membersText(members) + stallsText(stalls, omitted, untold),
    note: '',
    facts: { ...factsOf(members), stalls: typeof survey === 'string' ? null : stalls },
    exitCode: !isSettled(members) || (failsOnStalls && stalls.length > 0) ? 1 : 0,
  };
}

/** A node that works takes up to three seconds while it waits for others. A shorter `request.timeout.ms` must not blame it. */
const SURVEY_MS = 5000;
const NO_SURVEY = { stalls: [], omitted: 0 };
const THE_ASKED_NODE = -1;
