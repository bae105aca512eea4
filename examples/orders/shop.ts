/** What the shop does: a job for each order, a lock around invoice numbers, a report, and a job for each upload. */
import type { Synod } from 'synod';

export interface Order {
  readonly id: string;
  readonly item: string;
}

/** The shop's rows. A job or a run may be repeated, so a second write of the same row has no effect. */
export interface Books {
  lastInvoice(signal: AbortSignal): Promise<number>;
  addOrder(order: Order, invoice: number, signal: AbortSignal): Promise<void>;
  addUpload(key: string, signal: AbortSignal): Promise<void>;
  addReport(due: Date, signal: AbortSignal): Promise<void>;
}

export interface Shop {
  /** Resolves when the cluster has the order. A second order with the same id has no effect. */
  place(order: Order): Promise<void>;
  /** Undefined for an unknown order. */
  stateOf(id: string): Promise<string | undefined>;
}

interface UploadEvent {
  readonly Records: readonly { readonly s3: { readonly object: { readonly key: string } } }[];
}

const RETRIES = { attempts: 10, visibilitySeconds: 10 };

/** Every process of the shop calls this. They share the work. */
export async function openShop(synod: Synod, books: Books, reportPattern: string): Promise<Shop> {
  const orders = synod.queue<Order>('orders', RETRIES);
  await orders.work(
    // Invoice numbers may have no gaps, so one process at a time takes the next.
    ({ data }, signal) =>
      synod.withLock(
        'invoices',
        async (lock) => {
          const stop = AbortSignal.any([signal, lock.signal]);
          await books.addOrder(data, (await books.lastInvoice(stop)) + 1, stop);
        },
        { signal },
      ),
    { concurrency: 2 },
  );

  await synod.queue<UploadEvent>('uploads', RETRIES).work(async ({ data }, signal) => {
    // An event has the key in the encoding of a form.
    for (const { s3 } of data.Records)
      await books.addUpload(decodeURIComponent(s3.object.key.replaceAll('+', ' ')), signal);
  });

  await synod.schedule(reportPattern, ({ due, signal }) => books.addReport(due, signal), {
    name: 'report',
    interrupted: 'repeat',
  });

  return {
    async place(order) {
      await orders.send(order, { id: order.id });
    },
    stateOf: async (id) => (await orders.job(id))?.state,
  };
}
