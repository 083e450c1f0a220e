import assert from "node:assert/strict";
import { test } from "node:test";
import { isOnMap, isWithin, positionOf, rangesAround, scoreOf } from "./geohash.ts";

/** Evenly spread numbers from -1 to 1, which differ for each irrational `step`. */
function spread(at: number, step: number): number {
  return 2 * ((at * step) % 1) - 1;
}

test("the ranges around a shape contain each position within it, once", () => {
  let inside = 0;
  for (let at = 0; at < 20_000; at += 1) {
    const [east = 0, north = 0, size = 0, aspect = 0, across = 0, up = 0] = [
      2, 3, 5, 7, 11, 13,
    ].map((prime) => spread(at, Math.sqrt(prime)));
    const centre = { longitude: 180 * east, latitude: 85 * north };
    const isCircle = at % 2 === 0;
    const width = 10 ** (4.5 + 3.2 * size);
    const shape = { isCircle, width, height: isCircle ? width : width * 4 ** aspect };
    const latitude = centre.latitude + (up * shape.height) / 220_000;
    const eastwards = (across * width) / 180_000 / Math.cos((latitude * Math.PI) / 180);
    const wanted = {
      longitude: ((centre.longitude + (eastwards % 360) + 900) % 360) - 180,
      latitude,
    };
    const score = scoreOf(wanted);
    if (!isOnMap(wanted) || !isWithin(shape, centre, positionOf(score))) continue;
    inside += 1;
    const ranges = rangesAround(shape, centre).filter(([min, end]) => score >= min && score < end);
    assert.equal(ranges.length, 1, JSON.stringify({ shape, centre, wanted }));
  }
  assert.ok(inside > 10_000, `${inside} positions were within their shapes`);
});
