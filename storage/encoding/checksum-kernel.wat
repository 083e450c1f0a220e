;; The inner loops of checksums. The build assembles this file (scripts/checksum-kernel.mjs), and
;; checksum-kernel.ts fills the tables and copies the input into the memory:
;;
;;        0  16 CRC tables of 256 words: table n is for a byte that n other bytes follow
;;    16384  256 shuffles of 16 bytes, for `toUtf8`
;;    20480  the remainder of `crcByFolding` (320 bytes)
;;    20800  the header of the next sector (32 bytes), then zeros
;;    24576  the input (64 KiB, and room to write past its end)
;;    98304  the output (128 KiB, and room likewise)
;;
;; A sum is a CRC-32 without the inversions at its beginning and its end.
(module
  (memory (export "memory") 4 4)

  ;; Continues a sum over the bytes from $at to $end, by slicing-by-16.
  (func $crcByTable (param $at i32) (param $end i32) (param $sum i32) (result i32)
    (block $done
      (loop $next
        (br_if $done (i32.gt_u (i32.add (local.get $at) (i32.const 16)) (local.get $end)))
        ;; Only the first four bytes must wait for the previous sum, so they are added last.
        (local.set $sum (i32.xor (local.get $sum) (i32.load (local.get $at))))
        (i32.load offset=0 (i32.shl (i32.load8_u offset=15 (local.get $at)) (i32.const 2)))
        (i32.load offset=1024 (i32.shl (i32.load8_u offset=14 (local.get $at)) (i32.const 2)))
        (i32.load offset=2048 (i32.shl (i32.load8_u offset=13 (local.get $at)) (i32.const 2)))
        (i32.load offset=3072 (i32.shl (i32.load8_u offset=12 (local.get $at)) (i32.const 2)))
        (i32.load offset=4096 (i32.shl (i32.load8_u offset=11 (local.get $at)) (i32.const 2)))
        (i32.load offset=5120 (i32.shl (i32.load8_u offset=10 (local.get $at)) (i32.const 2)))
        (i32.load offset=6144 (i32.shl (i32.load8_u offset=9 (local.get $at)) (i32.const 2)))
        (i32.load offset=7168 (i32.shl (i32.load8_u offset=8 (local.get $at)) (i32.const 2)))
        (i32.load offset=8192 (i32.shl (i32.load8_u offset=7 (local.get $at)) (i32.const 2)))
        (i32.load offset=9216 (i32.shl (i32.load8_u offset=6 (local.get $at)) (i32.const 2)))
        (i32.load offset=10240 (i32.shl (i32.load8_u offset=5 (local.get $at)) (i32.const 2)))
        (i32.load offset=11264 (i32.shl (i32.load8_u offset=4 (local.get $at)) (i32.const 2)))
        i32.xor i32.xor i32.xor i32.xor i32.xor i32.xor i32.xor i32.xor i32.xor i32.xor i32.xor
        (i32.load offset=12288
          (i32.and (i32.shr_u (local.get $sum) (i32.const 22)) (i32.const 1020)))
        (i32.load offset=13312
          (i32.and (i32.shr_u (local.get $sum) (i32.const 14)) (i32.const 1020)))
        (i32.load offset=14336
          (i32.and (i32.shr_u (local.get $sum) (i32.const 6)) (i32.const 1020)))
        (i32.load offset=15360
          (i32.and (i32.shl (local.get $sum) (i32.const 2)) (i32.const 1020)))
        i32.xor i32.xor i32.xor i32.xor
        local.set $sum
        (local.set $at (i32.add (local.get $at) (i32.const 16)))
        (br $next)))
    (block $done
      (loop $next
        (br_if $done (i32.ge_u (local.get $at) (local.get $end)))
        (local.set $sum (i32.xor (local.get $sum) (i32.load8_u (local.get $at))))
        (local.set $sum (i32.xor
          (i32.shr_u (local.get $sum) (i32.const 8))
          (i32.load (i32.and (i32.shl (local.get $sum) (i32.const 2)) (i32.const 1020)))))
        (local.set $at (i32.add (local.get $at) (i32.const 1)))
        (br $next)))
    (local.get $sum))

  ;; Returns the same as $crcByTable. It destroys the bytes, and needs 300 zeros before them.
  ;;
  ;; WebAssembly has no carry-less multiplication. But the CRC's polynomial divides
  ;; x^300 + x^155 + x^117 + x^89 + 1, and so its eighth power, whose exponents count bytes. The sum
  ;; therefore stays the same if a byte is removed and added to those 145, 183, 211 and 300 places
  ;; later. So XOR alone reduces the input to a remainder, as in Russell's algorithm "Chorba".
  (func (export "crcByFolding")
    (param $at i32) (param $end i32) (param $sum i32) (result i32)
    (local $count i32)
    ;; Whole vectors are removed, and 300 to 315 bytes remain.
    (local.set $count (i32.and
      (i32.sub (i32.sub (local.get $end) (local.get $at)) (i32.const 300))
      (i32.const -16)))
    (if (i32.le_s (local.get $count) (i32.const 0))
      (then (return (call $crcByTable (local.get $at) (local.get $end) (local.get $sum)))))
    (i32.store (local.get $at) (i32.xor (i32.load (local.get $at)) (local.get $sum)))
    (call $addEarlier (local.get $at) (local.get $at) (local.get $count))
    (local.set $at (i32.add (local.get $at) (local.get $count)))
    ;; The remaining bytes must not be added to each other, so zeros take their place.
    (memory.copy (i32.const 20480) (local.get $at) (i32.const 320))
    (memory.fill (local.get $at) (i32.const 0) (i32.const 320))
    (call $addEarlier (i32.const 20480) (local.get $at) (i32.const 320))
    (call $crcByTable
      (i32.const 20480)
      (i32.add (i32.const 20480) (i32.sub (local.get $end) (local.get $at)))
      (i32.const 0)))

  ;; Adds to $count bytes at $to those that begin 300, 211, 183 and 145 places before $at.
  (func $addEarlier (param $to i32) (param $at i32) (param $count i32)
    (local $end i32)
    (local.set $end (i32.add (local.get $to) (local.get $count)))
    (local.set $at (i32.sub (local.get $at) (i32.const 300)))
    (loop $next
      (local.get $to)
      (v128.load (local.get $to))
      (v128.xor (v128.load (local.get $at)))
      (v128.xor (v128.load offset=89 (local.get $at)))
      (v128.xor (v128.load offset=117 (local.get $at)))
      (v128.xor (v128.load offset=155 (local.get $at)))
      v128.store
      (local.set $at (i32.add (local.get $at) (i32.const 16)))
      (local.set $to (i32.add (local.get $to) (i32.const 16)))
      (br_if $next (i32.lt_u (local.get $to) (local.get $end)))))

  ;; Makes a sector (../log/sector.ts) of every 480 bytes, and counts up the index in the header.
  ;; Returns the end of the output.
  (func (export "toSectors") (param $at i32) (param $end i32) (param $to i32) (result i32)
    (local $sector i32)
    (loop $nextSector
      (local.set $sector (local.get $to))
      (v128.store (local.get $to) (v128.load (i32.const 20800)))
      (v128.store offset=16 (local.get $to) (v128.load (i32.const 20816)))
      (i32.store (i32.const 20824) (i32.add (i32.load (i32.const 20824)) (i32.const 1)))
      (local.set $to (i32.add (local.get $to) (i32.const 32)))
      (loop $next
        (v128.store (local.get $to) (v128.load (local.get $at)))
        (local.set $at (i32.add (local.get $at) (i32.const 16)))
        (local.set $to (i32.add (local.get $to) (i32.const 16)))
        (br_if $next (i32.lt_u (i32.sub (local.get $to) (local.get $sector)) (i32.const 512))))
      ;; These four bytes turn the sum 0 into the initial -1, so no odd bytes remain.
      (i32.store (local.get $sector) (i32.const 0x9226f562))
      (i32.store (local.get $sector) (i32.xor
        (call $crcByTable (local.get $sector) (local.get $to) (i32.const 0))
        (i32.const -1)))
      (br_if $nextSector (i32.lt_u (local.get $at) (local.get $end))))
    (local.get $to))

  ;; The reverse of `toSectors`. It destroys the sectors, and returns 0 unless each has the right
  ;; checksum and the expected header.
  (func (export "fromSectors") (param $at i32) (param $end i32) (param $to i32) (result i32)
    (local $stored i32)
    (loop $nextSector
      (local.set $stored (i32.load (local.get $at)))
      (i32.store (local.get $at) (i32.const 0x9226f562))
      (if (i32.or
            (i32.ne
              (call $crcByTable
                (local.get $at) (i32.add (local.get $at) (i32.const 512)) (i32.const 0))
              (i32.xor (local.get $stored) (i32.const -1)))
            (v128.any_true (v128.or
              (v128.xor (v128.load offset=4 (local.get $at)) (v128.load (i32.const 20804)))
              (v128.xor (v128.load offset=16 (local.get $at)) (v128.load (i32.const 20816))))))
        (then (return (i32.const 0))))
      (i32.store (i32.const 20824) (i32.add (i32.load (i32.const 20824)) (i32.const 1)))
      (local.set $at (i32.add (local.get $at) (i32.const 32)))
      (loop $next
        (v128.store (local.get $to) (v128.load (local.get $at)))
        (local.set $at (i32.add (local.get $at) (i32.const 16)))
        (local.set $to (i32.add (local.get $to) (i32.const 16)))
        ;; The input begins at a multiple of 512.
        (br_if $next (i32.and (local.get $at) (i32.const 511))))
      (br_if $nextSector (i32.lt_u (local.get $at) (local.get $end))))
    (local.get $to))

  ;; Converts Latin-1 to UTF-8, sixteen characters at a time. Returns the end of the output.
  (func (export "toUtf8") (param $at i32) (param $end i32) (param $to i32) (result i32)
    (local $twoBits v128) (local $prefix v128) (local $withoutBit6 v128) (local $zeros v128)
    (local $codes v128) (local $firsts v128) (local $seconds v128)
    (local $masks i32) (local $mask i32)
    (local.set $twoBits (i8x16.splat (i32.const 0x03)))
    (local.set $prefix (i8x16.splat (i32.const 0xc0)))
    (local.set $withoutBit6 (i8x16.splat (i32.const 0xbf)))
    ;; Zeros pad the input. Each becomes one byte, which the result leaves out.
    (v128.store (local.get $end) (local.get $zeros))
    (loop $next
      (local.set $codes (v128.load (local.get $at)))
      (local.set $masks (i8x16.bitmask (local.get $codes)))
      ;; The character 1abbbbbb becomes 1100001a 10bbbbbb.
      (local.set $firsts (v128.bitselect
        (v128.or
          (local.get $prefix)
          (v128.and (i16x8.shr_u (local.get $codes) (i32.const 6)) (local.get $twoBits)))
        (local.get $codes)
        (i8x16.lt_s (local.get $codes) (local.get $zeros))))
      (local.set $seconds (v128.and (local.get $codes) (local.get $withoutBit6)))
      ;; In each half, the mask's shuffle drops the second byte of each ASCII character.
      (local.set $mask (i32.and (local.get $masks) (i32.const 0xff)))
      (v128.store (local.get $to) (i8x16.swizzle
        (i8x16.shuffle 0 16 1 17 2 18 3 19 4 20 5 21 6 22 7 23
          (local.get $firsts) (local.get $seconds))
        (v128.load offset=16384 (i32.shl (local.get $mask) (i32.const 4)))))
      (v128.store offset=8 (i32.add (local.get $to) (i32.popcnt (local.get $mask))) (i8x16.swizzle
        (i8x16.shuffle 8 24 9 25 10 26 11 27 12 28 13 29 14 30 15 31
          (local.get $firsts) (local.get $seconds))
        (v128.load offset=16384
          (i32.shl (i32.shr_u (local.get $masks) (i32.const 8)) (i32.const 4)))))
      (local.set $to
        (i32.add (local.get $to) (i32.add (i32.const 16) (i32.popcnt (local.get $masks)))))
      (local.set $at (i32.add (local.get $at) (i32.const 16)))
      (br_if $next (i32.lt_u (local.get $at) (local.get $end))))
    (i32.sub (local.get $to) (i32.sub (local.get $at) (local.get $end)))))
