/** A child of `npm run explore`. It runs one search after the other, and reports their progress. */
import type { ExplorerScenario } from '@synod/simulator/explorer/model.ts';
import { mutantNamed } from '@synod/simulator/explorer/planted-bugs.ts';
import { explore, type SearchReport } from '@synod/simulator/explorer/search.ts';

export interface SearchJob {
  readonly scenario: ExplorerScenario;
  readonly mutant: string | undefined;
  readonly seeksLostWrite: boolean;
  readonly memoryMiB: number;
}

export interface SearchNews extends SearchReport {
  readonly seconds: number;
  readonly memoryMiB: number;
  readonly isLast: boolean;
}

const STATES_A_REPORT = 500;
/** Well above the depth of any scenario. */
const DEPTH_MAX = 64;

process.on('message', async (job: SearchJob) => {
  const startSeconds = process.uptime();
  for (const report of explore({ ...job, mutant: mutantNamed(job.mutant) }, STATES_A_REPORT)) {
    const memoryMiB = process.memoryUsage.rss() / 2 ** 20;
    const isLast = report.verdict !== 'unfinished' || memoryMiB > job.memoryMiB || report.depth > DEPTH_MAX;
    const news: SearchNews = { ...report, seconds: process.uptime() - startSeconds, memoryMiB, isLast };
    const isOrphan = await new Promise((resolve) => process.send!(news, resolve));
    if (isOrphan) process.exit(1);
    if (isLast) return;
  }
});
