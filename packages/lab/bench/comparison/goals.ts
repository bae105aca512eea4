/** What Synod aims at, by peer and row: its ratio to the peer, or its own figure in a row that has no peer. */
export const GOALS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  etcd: {
    'idle cluster: CPU': 0.7,
    'memory of a member after 180,000 puts': 1.3,
    'puts, 1,000 clients': 3,
    'puts, 100 clients': 2.3,
    'puts, 1 client': 1.4,
    'puts, 1 client: CPU': 0.5,
    'linearizable reads, 1,000 clients: CPU': 0.25,
    'events for 4,000 watchers': 1.5,
    '1,000 puts a second: CPU': 0.5,
    'puts of 64 KiB, 10 clients': 1.5,
    'puts of 1 MiB, 10 clients': 1.5,
    'memory of a member with 100,000 keys': 1,
  },
  'the warm package': {
    'npm start, puts': 0.85,
    'npm start, puts: CPU': 1.15,
    'npm start, idle: CPU': 1.15,
  },
  ZooKeeper: { 'sets, 1 client': 1, 'creates, 1 client': 1 },
  ElasticMQ: { 'sends, single': 0.8, 'receives and deletes, single': 0.8 },
  PostgreSQL: {
    'INSERT, 8 clients': 0.7,
    'SELECT, 1 client': 0.6,
    'SELECT, 8 clients': 0.75,
    'five statements (`pgbench -N`), 1 client': 0.7,
    'five statements (`pgbench -N`), 8 clients': 0.8,
    'five statements between zones, 1 client': 0.6,
    'five statements between zones, 8 clients': 0.7,
  },
  MinIO: {
    'uploads of 1 MiB': 0.6,
    'upload of 1 GiB': 0.7,
    'uploads of 1 MiB: CPU of the busiest main thread': 2,
    'p99 of a put beside full uploads, to that in calm': 5,
  },
};
