/** One planted bug for each check of the run. `--plant NAME` builds it into the shop's processes. */
export const SHOP_BUGS = {
  // The shop answers before the cluster has the order.
  'order-accepted-early': {
    file: 'orders/shop.ts',
    find: 'await orders.send(order, { id: order.id });',
    replacement: 'setTimeout(() => orders.send(order, { id: order.id }).catch(() => {}), 1_000);',
  },
  // Every process wins every due time.
  'run-not-claimed': {
    file: 'sdk/src/schedule.ts',
    find: "if: [when(this.key('decided')).value(decided)],",
    replacement: 'if: [],',
  },
  'lock-of-one-process': {
    file: 'orders/shop.ts',
    find: "'invoices',",
    replacement: "'invoices-' + process.pid,",
  },
  // The shop spends its grace on waiting for a load balancer.
  'grace-used-up': {
    file: 'orders/main.ts',
    find: 'server.close();',
    replacement: 'await new Promise((resolve) => setTimeout(resolve, GRACE_MS)); $&',
  },
} as const;
