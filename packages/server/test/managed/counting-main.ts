/** The program, which also says at SIGUSR2 how many members are in its memory. */
import { queryObjects } from 'node:v8';
import { ServingMember } from '../../src/member/serving-member.ts';

process.on('SIGUSR2', () => process.stderr.write(`members in memory: ${queryObjects(ServingMember)}\n`));
await import('../../src/main.ts');
