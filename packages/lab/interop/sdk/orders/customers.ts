/** A steady load of orders and uploads. A request that fails is not sent again, so no repetition can hide a loss. */

const ORDER_EVERY_MS = 200;
const UPLOAD_EVERY = 3;
const REQUEST_MS = 20_000;

export class Customers {
  /** The ids that got 202. */
  readonly orders: string[] = [];
  /** The keys that the bucket has confirmed. */
  readonly uploads: string[] = [];
  private readonly visits: Promise<void>[] = [];
  private readonly timer: NodeJS.Timeout;

  constructor(urls: readonly string[]) {
    this.timer = setInterval(() => {
      const number = this.visits.length;
      const url = urls[Math.floor(number / UPLOAD_EVERY) % urls.length]!;
      this.visits.push(this.visit(url, number).catch(() => undefined));
    }, ORDER_EVERY_MS);
  }

  get tried(): number {
    return this.visits.length;
  }

  async stop(): Promise<void> {
    clearInterval(this.timer);
    await Promise.all(this.visits);
  }

  private async visit(url: string, number: number): Promise<void> {
    const id = `order-${number}`;
    const signal = AbortSignal.timeout(REQUEST_MS);
    const placed = await fetch(`${url}/orders/${id}?item=tea`, { method: 'PUT', signal });
    if (placed.status !== 202) return;
    this.orders.push(id);
    if (number % UPLOAD_EVERY !== 0) return;
    const page = await (await fetch(`${url}/orders/${id}/upload`, { signal })).text();
    const body = new FormData();
    for (const [, name, value] of page.matchAll(/name="([^"]+)" value="([^"]*)"/g)) body.set(name!, value!);
    body.set('file', new Blob([id]), 'delivery note.txt');
    const action = /action="([^"]+)"/.exec(page)![1]!;
    const stored = await fetch(action, { method: 'POST', body, redirect: 'manual', signal });
    if (stored.status === 303) this.uploads.push(`${id}/delivery note.txt`);
  }
}
