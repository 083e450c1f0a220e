// The set-up for .NET of `npm run long -- libraries-failover` (runs/libraries-failover/setups.ts).
using StackExchange.Redis;

var name = args[0];
var sentinels = string.Join(",", args.Skip(1).Select(port => $"127.0.0.1:{port}"));
var redis = ConnectionMultiplexer.Connect($"{sentinels},serviceName=mymaster,name={name}");

for (var call = 0; ; call++)
{
    _ = Count(call);
    await Task.Delay(200);
}

async Task Count(int number)
{
    try
    {
        await redis.GetDatabase().StringIncrementAsync($"{name}:{number}");
        Console.WriteLine($"{name} {number} ok");
    }
    catch (Exception error)
    {
        Console.WriteLine($"{name} {number} error {error.Message}");
    }
}
