/** Processes that do not take etcd's flags. */
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { MemberProcess } from './member-process.ts';
import { target } from './target.ts';

/** A member that is a program on a consensus library. It has its own flags, so give them to `spawn`. */
export async function programProcess({
  name,
  directory,
  command,
}: Record<'name' | 'directory' | 'command', string>): Promise<MemberProcess> {
  const [clientPort, peerPort] = await freePorts(2);
  return new MemberProcess({
    name,
    clientPort: clientPort!,
    peerPort: peerPort!,
    target: { ...target, command, leadingArguments: [] },
    dataDir: join(directory, name),
    logFile: join(directory, `${name}.log`),
    initialMembers: [],
    clusterToken: '',
    extraFlags: [],
    commandPrefix: [],
  });
}

/** Starts a member or an agent with exactly these words. Only its log shows whether it serves. */
export function spawnProgram(
  name: string,
  logFile: string,
  [command, ...words]: readonly string[],
): MemberProcess {
  const started = new MemberProcess({
    ...{ name, logFile, target: { ...target, command: command!, leadingArguments: [] }, commandPrefix: [] },
    ...{ clientPort: 0, peerPort: 0, dataDir: '', initialMembers: [], clusterToken: '', extraFlags: [] },
  });
  started.spawn(words);
  return started;
}
