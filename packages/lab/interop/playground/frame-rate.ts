/** Measures the frames a second of the sandbox with five members, while writes keep messages in the air. */
import { openPlayground } from './site.ts';

const MEASURED_MS = 6_000;
const WRITES = Array.from({ length: 120 }, (_, i) => `do=${1_000 + i * 100}.put.${i % 5}.x.${i}`).join('&');
const COUNT_FRAMES = `new Promise((resolve) => {
  const times = [];
  requestAnimationFrame(function frame(nowMs) {
    times.push(nowMs);
    if (nowMs - times[0] < ${MEASURED_MS}) requestAnimationFrame(frame);
    else resolve((1000 * (times.length - 1)) / (nowMs - times[0]));
  });
})`;

const { page, url, close } = await openPlayground();
for (const protocol of ['raft', 'paxos', 'both'])
  for (const speed of ['Auto speed', 'Real time']) {
    await page.goto('about:blank');
    await page.goto(`${url}#/sandbox?protocol=${protocol}&members=5&${WRITES}&at=1500`);
    await page.getByLabel('Speed').selectOption(speed);
    await page.getByRole('button', { name: 'Play' }).click();
    const rate = await page.evaluate<number>(COUNT_FRAMES);
    console.log(`${protocol}, ${speed}: ${rate.toFixed(1)} frames a second`);
  }
await close();
