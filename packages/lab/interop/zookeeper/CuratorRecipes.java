import static java.util.concurrent.TimeUnit.SECONDS;

import java.util.*;
import java.util.concurrent.*;
import org.apache.curator.framework.*;
import org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.curator.framework.recipes.barriers.DistributedDoubleBarrier;
import org.apache.curator.framework.recipes.cache.*;
import org.apache.curator.framework.recipes.leader.LeaderLatch;
import org.apache.curator.framework.recipes.locks.*;
import org.apache.curator.framework.recipes.nodes.PersistentNode;
import org.apache.curator.framework.recipes.queue.SimpleDistributedQueue;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.CreateMode;

/** Curator's recipes between two clients: java CuratorRecipes.java HOSTS. Says "ready" when a member may die, and goes on at a line of input. */
public class CuratorRecipes {
  static CuratorFramework one, other;

  public static void main(String[] words) throws Exception {
    one = opened(words[0]);
    other = opened(words[0]);
    locks();
    counterBehindBarrier();
    queue();
    persistentNode();
    transaction();
    failover();
  }

  static void locks() throws Exception {
    var mine = new InterProcessReadWriteLock(one, "/shared");
    var theirs = new InterProcessReadWriteLock(other, "/shared");
    mine.readLock().acquire();
    theirs.readLock().acquire();
    theirs.readLock().release();
    check(!theirs.writeLock().acquire(0, SECONDS), "a reader keeps writers out");
    mine.readLock().release();
    theirs.writeLock().acquire();
    theirs.writeLock().release();
    until(() -> other.checkExists().forPath("/shared") == null, "the lock's container is deleted");

    var leases = new InterProcessSemaphoreV2(one, "/semaphore", 2).acquire(2);
    var semaphore = new InterProcessSemaphoreV2(other, "/semaphore", 2);
    check(semaphore.acquire(1, SECONDS) == null, "there is no third lease");
    semaphore.returnAll(leases);
    semaphore.acquire().close();
  }

  static void counterBehindBarrier() throws Exception {
    var jobs = new ArrayList<Callable<Boolean>>();
    for (var client : List.of(one, other))
      jobs.add(() -> {
        var barrier = new DistributedDoubleBarrier(client, "/barrier", 2);
        barrier.enter();
        for (int count = 0; count < 25; count++) check(counter(client).increment().succeeded(), "the counter rises");
        barrier.leave();
        return counter(client).get().postValue() == 50;
      });
    var threads = Executors.newFixedThreadPool(2);
    var results = threads.invokeAll(jobs);
    threads.shutdown();
    for (var result : results) check(result.get(), "both clients see all increments behind the barrier");
  }

  static DistributedAtomicLong counter(CuratorFramework client) {
    return new DistributedAtomicLong(client, "/counter", new RetryNTimes(1000, 1));
  }

  static void queue() throws Exception {
    for (byte item = 0; item < 12; item++) new SimpleDistributedQueue(one, "/queue").offer(new byte[] {item});
    for (byte item = 0; item < 12; item++)
      check(new SimpleDistributedQueue(other, "/queue").take()[0] == item, "a queue keeps its order");
  }

  static void persistentNode() throws Exception {
    try (var node = new PersistentNode(one, CreateMode.EPHEMERAL, false, "/present", new byte[0])) {
      node.start();
      check(node.waitForInitialCreate(60, SECONDS), "the znode is created");
      other.delete().forPath("/present");
      until(() -> other.checkExists().forPath("/present") != null, "the znode is created again");
    }
  }

  static void transaction() throws Exception {
    var results = one.transaction().forOperations(
        one.transactionOp().create().withMode(CreateMode.CONTAINER).forPath("/crate"),
        one.transactionOp().create().withTtl(500).withMode(CreateMode.PERSISTENT_WITH_TTL).forPath("/crate/brief"));
    check(results.size() == 2, "a transaction creates containers and znodes with a TTL");
    until(() -> one.checkExists().forPath("/crate") == null, "both are deleted");
  }

  static void failover() throws Exception {
    var cache = CuratorCache.build(other, "/cached");
    cache.start();
    one.create().creatingParentsIfNeeded().forPath("/cached/a/before");
    until(() -> cache.get("/cached/a/before").isPresent(), "the cache follows");
    var mutex = new InterProcessMutex(one, "/mutex");
    mutex.acquire();
    var leader = new LeaderLatch(one, "/latch");
    leader.start();
    leader.await();
    var next = new LeaderLatch(other, "/latch");
    next.start();

    System.out.println("ready");
    System.in.read();

    one.create().idempotent().forPath("/cached/a/after");
    until(() -> cache.get("/cached/a/after").isPresent(), "the cache follows after the failover");
    check(!new InterProcessMutex(other, "/mutex").acquire(0, SECONDS), "the mutex keeps its holder");
    check(!next.hasLeadership(), "the latch keeps its leader");
    mutex.release();
    new InterProcessMutex(other, "/mutex").acquire();
    one.close();
    check(next.await(60, SECONDS), "the next in line leads when the session ends");
  }

  static CuratorFramework opened(String hosts) throws Exception {
    var client = CuratorFrameworkFactory.newClient(hosts, new RetryNTimes(20, 200));
    client.start();
    client.blockUntilConnected();
    return client;
  }

  static void until(Callable<Boolean> condition, String expected) throws Exception {
    for (int tries = 0; !condition.call(); tries++) {
      check(tries < 1200, expected);
      Thread.sleep(50);
    }
  }

  static void check(boolean holds, String expected) {
    if (!holds) throw new AssertionError("expected: " + expected);
  }
}
