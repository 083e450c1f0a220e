import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.redisson.Redisson;
import org.redisson.api.RLock;
import org.redisson.api.RMap;
import org.redisson.api.RedissonClient;
import org.redisson.config.Config;

/**
 * Uses the locks and maps of Redisson until its input ends, as locks.py does it with libraries for
 * Python. Its arguments are the Redis ports; with `-Dsentinel=true`, they are its Sentinels.
 */
public class Redissons {
  static final int THREADS = 3;
  static final int LOCK_SECONDS = 5;

  interface Round {
    void use(String name) throws Exception;
  }

  static long ownedUntil = 0;

  public static void main(String[] ports) throws Exception {
    Config config = new Config();
    for (String port : ports) {
      String address = "redis://127.0.0.1:" + port;
      if (Boolean.getBoolean("sentinel")) {
        config.useSentinelServers().setMasterName("mymaster").addSentinelAddress(address);
      } else config.useReplicatedServers().addNodeAddress(address);
    }
    RedissonClient redisson = Redisson.create(config);
    Map<String, AtomicInteger> rounds = new TreeMap<>();
    run("locks", name -> lock(redisson.getLock("redisson")), rounds);
    run("maps", name -> store(redisson.getMap("visits"), name), rounds);
    awaitRounds(rounds);
    System.out.println("works");
    System.in.readAllBytes();
    awaitRounds(rounds);
    rounds.keySet().forEach(System.out::println);
    System.exit(0);
  }

  static void run(String library, Round round, Map<String, AtomicInteger> rounds) {
    AtomicInteger count = new AtomicInteger();
    rounds.put(library, count);
    for (int thread = 0; thread < THREADS; thread += 1) {
      String name = library + thread;
      new Thread(() -> {
        for (int number = 0; ; number += 1) {
          try {
            round.use(name + "-" + number);
            count.incrementAndGet();
          } catch (Exception error) {
            if (System.getenv("VERBOSE") != null) System.err.println(error);
          }
        }
      }).start();
    }
  }

  static void awaitRounds(Map<String, AtomicInteger> rounds) throws InterruptedException {
    for (AtomicInteger count : rounds.values()) {
      for (int before = count.get(); count.get() <= before + THREADS; ) Thread.sleep(10);
    }
  }

  static void lock(RLock lock) throws InterruptedException {
    long until = System.nanoTime() + TimeUnit.SECONDS.toNanos(LOCK_SECONDS);
    lock.lock(LOCK_SECONDS, TimeUnit.SECONDS);
    try {
      if (System.nanoTime() < ownedUntil) fail("Redisson: two owners");
      ownedUntil = until;
      Thread.sleep(1);
      if (ownedUntil == until) ownedUntil = 0;
    } finally {
      lock.unlock();
    }
  }

  static void store(RMap<String, String> map, String name) {
    map.put(name, name);
    if (!name.equals(map.get(name))) fail("Redisson: a map without " + name);
    map.remove(name);
  }

  static void fail(String reason) {
    System.err.println(reason);
    Runtime.getRuntime().halt(1);
  }
}
