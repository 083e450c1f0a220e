import io.lettuce.core.ReadFrom;
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisURI;
import io.lettuce.core.codec.StringCodec;
import io.lettuce.core.masterreplica.MasterReplica;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import org.redisson.Redisson;
import org.redisson.config.Config;
import redis.clients.jedis.DefaultJedisClientConfig;
import redis.clients.jedis.HostAndPort;
import redis.clients.jedis.RedisSentinelClient;

/** The set-ups for Java of `npm run long -- libraries-failover` (runs/libraries-failover/setups.ts). */
public class Failover {
  public static void main(String[] args) throws InterruptedException {
    var sentinels = Arrays.stream(args).skip(1).map(port -> "127.0.0.1:" + port).toList();
    var counters = new LinkedHashMap<String, Consumer<String>>();
    for (String name : args[0].split(",")) counters.put(name, counterOf(name, sentinels));
    var threads = Executors.newCachedThreadPool();
    for (int calls = 0; ; calls++) {
      int call = calls;
      counters.forEach((name, counter) -> threads.execute(() -> count(name, call, counter)));
      Thread.sleep(200);
    }
  }

  static void count(String name, int call, Consumer<String> counter) {
    try {
      counter.accept(name + ":" + call);
      System.out.println(name + " " + call + " ok");
    } catch (RuntimeException error) {
      System.out.println(name + " " + call + " error " + error);
    }
  }

  static Consumer<String> counterOf(String name, List<String> sentinels) {
    return switch (name) {
      case "jedis" -> jedis(name, sentinels);
      case "lettuce" -> RedisClient.create(uriOf(name, sentinels)).connect().sync()::incr;
      case "lettuce-read-from" -> lettuceWithReplicas(uriOf(name, sentinels));
      case "redisson" -> redisson(name, sentinels);
      default -> throw new IllegalArgumentException(name);
    };
  }

  static Consumer<String> jedis(String name, List<String> sentinels) {
    var addresses = new LinkedHashSet<>(sentinels.stream().map(HostAndPort::from).toList());
    var named = DefaultJedisClientConfig.builder().clientName(name).build();
    var builder = RedisSentinelClient.builder().masterName("mymaster").sentinels(addresses);
    return builder.clientConfig(named).build()::incr;
  }

  static RedisURI uriOf(String name, List<String> sentinels) {
    var uri = RedisURI.create("redis-sentinel://" + String.join(",", sentinels) + "/0#mymaster");
    uri.setClientName(name);
    return uri;
  }

  static Consumer<String> lettuceWithReplicas(RedisURI uri) {
    var connection = MasterReplica.connect(RedisClient.create(), StringCodec.UTF8, uri);
    connection.setReadFrom(ReadFrom.MASTER_PREFERRED);
    return connection.sync()::incr;
  }

  static Consumer<String> redisson(String name, List<String> sentinels) {
    var config = new Config();
    var servers = config.useSentinelServers().setMasterName("mymaster").setClientName(name);
    for (String address : sentinels) servers.addSentinelAddress("redis://" + address);
    var client = Redisson.create(config);
    return key -> client.getAtomicLong(key).incrementAndGet();
  }
}
