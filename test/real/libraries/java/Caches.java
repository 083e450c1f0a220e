import io.lettuce.core.RedisClient;
import io.lettuce.core.TrackingArgs;
import io.lettuce.core.api.sync.RedisCommands;
import io.lettuce.core.support.caching.CacheAccessor;
import io.lettuce.core.support.caching.CacheFrontend;
import io.lettuce.core.support.caching.ClientSideCaching;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.redisson.Redisson;
import org.redisson.api.RClientSideCaching;
import org.redisson.api.options.ClientSideCachingOptions;
import org.redisson.client.codec.StringCodec;
import org.redisson.config.Config;
import org.redisson.config.Protocol;

/**
 * Prints how many keys stay stale in the client-side caches of Redisson and Lettuce. Its arguments
 * are the Redis ports: the caches use the first one, and another client writes at the last one.
 */
public class Caches {
  static final long PATIENCE_NS = 10_000_000_000L;
  static final int CACHED_KEYS = 20;

  public static void main(String[] ports) throws Exception {
    String address = "redis://127.0.0.1:" + ports[0];
    RedisCommands<String, String> writer =
        RedisClient.create("redis://127.0.0.1:" + ports[ports.length - 1]).connect().sync();
    System.out.println("Redisson: " + staleInRedisson(address, writer) + " stale");
    System.out.println("Lettuce: " + staleInLettuce(address, writer) + " stale");
    System.exit(0);
  }

  /** Redisson drops only the first key of an invalidation. */
  static long staleInRedisson(String address, RedisCommands<String, String> writer)
      throws InterruptedException {
    Config config = new Config().setProtocol(Protocol.RESP3);
    config.useSingleServer().setAddress(address).setConnectionMinimumIdleSize(1);
    RClientSideCaching cache =
        Redisson.create(config).getClientSideCaching(ClientSideCachingOptions.defaults());
    Function<String, String> read = key -> cache.<String>getBucket(key, StringCodec.INSTANCE).get();
    writer.mset(keys("page:", CACHED_KEYS, "old"));
    require(stale(read, keys("page:", CACHED_KEYS, "old")) == 0, "Redisson reads");
    String stats = RedisClient.create(address).connect().sync().info("stats");
    require(!stats.contains("tracking_total_keys:0"), "Redisson tracks its keys");
    writer.mset(keys("page:", CACHED_KEYS, "new"));
    return stale(read, keys("page:", CACHED_KEYS, "new"));
  }

  /** After a closed connection, Lettuce keeps its cache, and connects again without tracking. */
  static long staleInLettuce(String address, RedisCommands<String, String> writer)
      throws InterruptedException {
    Map<String, String> cached = new ConcurrentHashMap<>();
    TrackingArgs tracking = TrackingArgs.Builder.enabled().bcast().prefixes("user:");
    writer.mset(keys("user:", CACHED_KEYS, "old"));
    writer.select(2);
    for (int page = 0; page < 25; page += 1) writer.mset(keys(page + ":", 1_000, "other"));
    CacheFrontend<String, String> cache =
        ClientSideCaching.enable(
            CacheAccessor.forMap(cached), RedisClient.create(address).connect(), tracking);
    require(stale(cache::get, keys("user:", CACHED_KEYS, "old")) == 0, "Lettuce reads");
    require(cached.size() == CACHED_KEYS, "Lettuce caches its keys");
    writer.flushdb();
    writer.select(0);
    writer.mset(keys("user:", CACHED_KEYS, "new"));
    return stale(cache::get, keys("user:", CACHED_KEYS, "new"));
  }

  static Map<String, String> keys(String prefix, int count, String value) {
    Map<String, String> keys = new HashMap<>();
    for (int number = 0; number < count; number += 1) keys.put(prefix + number, value);
    return keys;
  }

  /** Waits until all keys have their values. Returns how many do not. */
  static long stale(Function<String, String> read, Map<String, String> wanted)
      throws InterruptedException {
    for (long end = System.nanoTime() + PATIENCE_NS; ; Thread.sleep(10)) {
      long count =
          wanted.keySet().stream().filter(k -> !wanted.get(k).equals(read.apply(k))).count();
      if (count == 0 || System.nanoTime() > end) return count;
    }
  }

  static void require(boolean holds, String what) {
    if (holds) return;
    System.err.println("It is not true that " + what);
    Runtime.getRuntime().halt(1);
  }
}
