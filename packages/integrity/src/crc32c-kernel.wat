;; The loop of crc32c-folding.ts: long division by x^209 + x^144 + x^54 + x^39 + x^14 + 1, with bytes as coefficients.
;; After a change, `pnpm vitest run packages/integrity/src/crc32c-folding -u` assembles crc32c-kernel.ts.
(module
  (memory (export "memory") 1 1)

  ;; Replaces each byte from $start to before $end by its XOR with five earlier bytes, one for each lower term.
  ;; The nearest is 65 bytes earlier, so 16 bytes can be computed at once. $end is rounded up to such a step.
  ;;
  ;; If $shift is 0, the results stay in place and affect later bytes: they are the quotient.
  ;; Otherwise they are stored $shift bytes further on, and leave zeros that affect nothing: they are the remainder.
  (func (export "fold") (param $start i32) (param $end i32) (param $shift i32)
    ;; 209 bytes before the current position, so that each offset below is an exponent.
    (local $base i32)
    (local $baseEnd i32)
    (local $sum v128)
    (local.set $base (i32.sub (local.get $start) (i32.const 209)))
    (local.set $baseEnd (i32.sub (local.get $end) (i32.const 209)))

    (loop $next
      (local.set $sum (v128.load offset=209 (local.get $base)))
      (local.set $sum (v128.xor (local.get $sum) (v128.load offset=0 (local.get $base))))
      (local.set $sum (v128.xor (local.get $sum) (v128.load offset=14 (local.get $base))))
      (local.set $sum (v128.xor (local.get $sum) (v128.load offset=39 (local.get $base))))
      (local.set $sum (v128.xor (local.get $sum) (v128.load offset=54 (local.get $base))))
      (local.set $sum (v128.xor (local.get $sum) (v128.load offset=144 (local.get $base))))

      (v128.store offset=209 (local.get $base) (v128.const i64x2 0 0))
      (v128.store offset=209 (i32.add (local.get $base) (local.get $shift)) (local.get $sum))

      (local.set $base (i32.add (local.get $base) (i32.const 16)))
      (br_if $next (i32.lt_u (local.get $base) (local.get $baseEnd))))))
