/** A member that is a program on a consensus library. It has its own flags, so give them to `spawn`. */
import { join } from 'node:path';
import { freePorts } from '@synod/network/test/free-ports.ts';
import { MemberProcess } from './member-process.ts';
import { target } from './target.ts';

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
