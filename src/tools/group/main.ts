import type { Commands } from '../common/entry.ts';
import { addAlter, addDelete, addReset } from './changing_verbs.ts';
import { addLag } from './lag_verb.ts';
import { addConfigs, addDescribe, addList, addMembers } from './reading_verbs.ts';
import { addRedrive } from './redrive_verb.ts';
import { addShareDelete, addShareDescribe, addShareList, addShareReset } from './share_verbs.ts';

/** @public The command line loads this file by its path. */
export const commands: Commands = {
  group(command, context) {
    const verbs = [addList, addDescribe, addMembers, addLag, addConfigs, addAlter, addReset, addDelete];
    for (const add of verbs) add(command, context);
  },
  share(command, context) {
    const verbs = [addShareList, addShareDescribe, addShareReset, addShareDelete, addRedrive];
    for (const add of verbs) add(command, context);
  },
};
