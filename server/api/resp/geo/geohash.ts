/**
 * Positions as the scores of a sorted set, with Redis's constants, so that its data keeps its
 * meaning. The map is a grid of 2^26 by 2^26 cells, and a score has the bits of a cell's column and
 * row in turns. So each cell of a coarser grid is one range of scores.
 */

export interface Position {
  readonly longitude: number;
  readonly latitude: number;
}

/** In metres. A circle is the part of its square that is within half its width. */
export interface Shape {
  readonly isCircle: boolean;
  readonly width: number;
  readonly height: number;
}

const BITS = 26;
/** The latitudes are those of the Web Mercator projection. */
const LONGITUDE_MAX = 180;
const LATITUDE_MAX = 85.05112878;
const EARTH_RADIUS_METRES = 6_372_797.560856;
const HALF_EQUATOR_METRES = 20_037_726.37;
const RADIANS_PER_DEGREE = Math.PI / 180;

export function isOnMap({ longitude, latitude }: Position): boolean {
  return Math.abs(longitude) <= LONGITUDE_MAX && Math.abs(latitude) <= LATITUDE_MAX;
}

/** Returns the column or the row of a coordinate between `-most` and `most`. */
function lineOf(degrees: number, most: number, bits: number): number {
  return Math.floor(((degrees + most) / (2 * most)) * 2 ** bits);
}

/** Returns the coordinate at which a column or a row begins. */
function edgeOf(line: number, most: number, bits: number): number {
  return -most + (line / 2 ** bits) * (2 * most);
}

/** The very edge of the map is in a column or row with one more bit. */
function interleaved(column: number, row: number): number {
  let score = 0;
  for (let bit = BITS; bit >= 0; bit -= 1) {
    score = 4 * score + (2 * ((column >> bit) & 1) + ((row >> bit) & 1));
  }
  return score;
}

export function scoreOf({ longitude, latitude }: Position, latitudeMax = LATITUDE_MAX): number {
  return interleaved(lineOf(longitude, LONGITUDE_MAX, BITS), lineOf(latitude, latitudeMax, BITS));
}

/** Returns the middle of the cell. */
export function positionOf(score: number): Position {
  let column = 0;
  let row = 0;
  let rest = Math.max(0, Math.floor(score));
  for (let bit = 0; bit <= BITS; bit += 1, rest = Math.floor(rest / 4)) {
    row |= (rest & 1) << bit;
    column |= ((rest >> 1) & 1) << bit;
  }
  const middle = (line: number, most: number): number =>
    Math.min(most, (edgeOf(line, most, BITS) + edgeOf(line + 1, most, BITS)) / 2);
  return { longitude: middle(column, LONGITUDE_MAX), latitude: middle(row, LATITUDE_MAX) };
}

const BASE_32 = "0123456789bcdefghjkmnpqrstuvwxyz";

/** The standard geohash, whose grid reaches the poles. Redis ends its 11 characters with a 0. */
export function geohashOf(position: Position): string {
  const bits = scoreOf(position, 90);
  let text = "";
  for (let shift = 2 * BITS - 5; shift >= 0; shift -= 5) {
    text += BASE_32[Math.floor(bits / 2 ** shift) % 32];
  }
  return `${text}0`;
}

function radians(degrees: number): number {
  return degrees * RADIANS_PER_DEGREE;
}

/** In metres on a sphere, by the haversine formula. */
export function distanceOf(from: Position, to: Position): number {
  const one = radians(from.latitude);
  const other = radians(to.latitude);
  const across = Math.sin((radians(to.longitude) - radians(from.longitude)) / 2);
  if (across === 0) return EARTH_RADIUS_METRES * Math.abs(other - one);
  const along = Math.sin((other - one) / 2);
  const haversine = along * along + Math.cos(one) * Math.cos(other) * across * across;
  return 2 * EARTH_RADIUS_METRES * Math.asin(Math.sqrt(Math.min(1, haversine)));
}

export function isWithin(shape: Shape, centre: Position, position: Position): boolean {
  if (shape.isCircle) return distanceOf(centre, position) <= shape.width / 2;
  const corner = { longitude: centre.longitude, latitude: position.latitude };
  return (
    distanceOf(centre, corner) <= shape.height / 2 &&
    distanceOf(position, corner) <= shape.width / 2
  );
}

/** East and north. Results that are not sorted come in this order of their cells, as in Redis. */
const NEIGHBOURS = [
  [0, 0],
  [0, 1],
  [0, -1],
  [1, 0],
  [-1, 0],
  [1, 1],
  [-1, 1],
  [1, -1],
  [-1, -1],
] as const;

/** Returns the bits of a grid whose cells are about as large as the shape. */
function bitsFor({ isCircle, width, height }: Shape, latitude: number): number {
  const radius = isCircle ? width / 2 : Math.hypot(width / 2, height / 2);
  if (radius === 0) return BITS;
  // Cells are narrower near the poles.
  const coarser = Math.abs(latitude) > 80 ? 3 : Math.abs(latitude) > 66 ? 2 : 1;
  const halvings = Math.ceil(Math.log2(HALF_EQUATOR_METRES / radius));
  return Math.max(1, Math.min(BITS, halvings - coarser));
}

/** Returns ranges of scores, each without its end, that contain all positions within the shape. */
export function rangesAround(
  shape: Shape,
  { longitude, latitude }: Position,
): readonly (readonly [min: number, end: number])[] {
  const up = shape.height / 2 / EARTH_RADIUS_METRES / RADIANS_PER_DEGREE;
  // The shape spans the most degrees at the edge that is nearer to a pole.
  const narrowest = Math.cos(radians(Math.min(90, Math.abs(latitude) + up)));
  const sine = Math.sin(Math.min(Math.PI, shape.width / 2 / EARTH_RADIUS_METRES) / 2) / narrowest;
  const across = (2 * Math.asin(Math.min(1, sine))) / RADIANS_PER_DEGREE;
  for (let bits = bitsFor(shape, latitude); ; bits -= 1) {
    const columns = linesAround(longitude, across, LONGITUDE_MAX, bits);
    const rows = linesAround(latitude, up, LATITUDE_MAX, bits);
    // With two by two cells, the neighbours are the whole map.
    if (bits > 1 && Math.max(columns.reach, rows.reach) > 1) continue;
    const lines = 2 ** bits;
    const size = 4 ** (BITS - bits);
    const cells = NEIGHBOURS.filter(
      ([east, north]) => bits === 1 || (columns.has(east) && rows.has(north)),
    ).map(([east, north]) =>
      interleaved((columns.own + east + lines) % lines, (rows.own + north + lines) % lines),
    );
    return [...new Set(cells)].map((cell) => [cell * size, (cell + 1) * size]);
  }
}

/** The columns or rows that are within `span` of a coordinate, counted from its own one. */
function linesAround(degrees: number, span: number, most: number, bits: number) {
  const own = lineOf(degrees, most, bits);
  const first = lineOf(degrees - span, most, bits);
  const last = lineOf(degrees + span, most, bits);
  const has = (step: number): boolean => own + step >= first && own + step <= last;
  return { own, reach: Math.max(own - first, last - own), has };
}
