;; The model's matrix arithmetic, with 8-bit weights and 16-bit inputs. SIMD makes it fast enough for a call.
(module
  (import "host" "memory" (memory 1))

  ;; Convert floats to 16-bit integers that use their whole range, eight at a time. Return the value of one step.
  (func (export "quantize") (param $from i32) (param $end i32) (param $to i32) (result f32)
    (local $at i32) (local $peaks v128) (local $step f32) (local $factor v128)
    (local.set $at (local.get $from))
    (local.set $peaks (f32x4.splat (f32.const 1e-9)))
    (loop $measure
      (local.set $peaks (f32x4.pmax (local.get $peaks) (f32x4.abs (v128.load (local.get $at)))))
      (local.set $at (i32.add (local.get $at) (i32.const 16)))
      (br_if $measure (i32.lt_u (local.get $at) (local.get $end))))
    (local.set $step
      (f32.div
        (f32.max
          (f32.max (f32x4.extract_lane 0 (local.get $peaks)) (f32x4.extract_lane 1 (local.get $peaks)))
          (f32.max (f32x4.extract_lane 2 (local.get $peaks)) (f32x4.extract_lane 3 (local.get $peaks))))
        (f32.const 32767)))
    (local.set $factor (f32x4.splat (f32.div (f32.const 1) (local.get $step))))
    (loop $convert
      (v128.store (local.get $to)
        (i16x8.narrow_i32x4_s
          (i32x4.trunc_sat_f32x4_s (f32x4.nearest (f32x4.mul (local.get $factor) (v128.load (local.get $from)))))
          (i32x4.trunc_sat_f32x4_s (f32x4.nearest (f32x4.mul (local.get $factor) (v128.load offset=16 (local.get $from)))))))
      (local.set $to (i32.add (local.get $to) (i32.const 16)))
      (local.set $from (i32.add (local.get $from) (i32.const 32)))
      (br_if $convert (i32.lt_u (local.get $from) (local.get $end))))
    (local.get $step))

  ;; Scale four sums, add their biases, and raise them to the floor.
  (func $finish (param $sums v128) (param $scales i32) (param $step f32) (param $floor f32) (result v128)
    (f32x4.pmax
      (f32x4.splat (local.get $floor))
      (f32x4.add
        (v128.load offset=64 (local.get $scales))
        (f32x4.mul
          (f32x4.convert_i32x4_s (local.get $sums))
          (f32x4.mul (v128.load (local.get $scales)) (f32x4.splat (local.get $step)))))))

  ;; Multiply a vector by a matrix, 16 outputs at a time. Each block of the matrix has 16 scales, 16 biases, and
  ;; then 32 weights for each pair of inputs. The sums can't overflow with up to 512 inputs.
  (func (export "multiply")
    (param $block i32) (param $from i32) (param $fromEnd i32) (param $to i32) (param $toEnd i32) (param $step f32) (param $floor f32)
    (local $at i32) (local $weights i32) (local $pair v128) (local $a v128) (local $b v128) (local $c v128) (local $d v128)
    (loop $blocks
      (local.set $a (v128.const i32x4 0 0 0 0))
      (local.set $b (local.get $a))
      (local.set $c (local.get $a))
      (local.set $d (local.get $a))
      (local.set $at (local.get $from))
      (local.set $weights (i32.add (local.get $block) (i32.const 128)))
      (loop $pairs
        (local.set $pair (v128.load32_splat (local.get $at)))
        (local.set $a (i32x4.add (local.get $a) (i32x4.dot_i16x8_s (local.get $pair) (v128.load8x8_s (local.get $weights)))))
        (local.set $b (i32x4.add (local.get $b) (i32x4.dot_i16x8_s (local.get $pair) (v128.load8x8_s offset=8 (local.get $weights)))))
        (local.set $c (i32x4.add (local.get $c) (i32x4.dot_i16x8_s (local.get $pair) (v128.load8x8_s offset=16 (local.get $weights)))))
        (local.set $d (i32x4.add (local.get $d) (i32x4.dot_i16x8_s (local.get $pair) (v128.load8x8_s offset=24 (local.get $weights)))))
        (local.set $weights (i32.add (local.get $weights) (i32.const 32)))
        (local.set $at (i32.add (local.get $at) (i32.const 4)))
        (br_if $pairs (i32.lt_u (local.get $at) (local.get $fromEnd))))
      (v128.store (local.get $to)
        (call $finish (local.get $a) (local.get $block) (local.get $step) (local.get $floor)))
      (v128.store offset=16 (local.get $to)
        (call $finish (local.get $b) (i32.add (local.get $block) (i32.const 16)) (local.get $step) (local.get $floor)))
      (v128.store offset=32 (local.get $to)
        (call $finish (local.get $c) (i32.add (local.get $block) (i32.const 32)) (local.get $step) (local.get $floor)))
      (v128.store offset=48 (local.get $to)
        (call $finish (local.get $d) (i32.add (local.get $block) (i32.const 48)) (local.get $step) (local.get $floor)))
      (local.set $block (local.get $weights))
      (local.set $to (i32.add (local.get $to) (i32.const 64)))
      (br_if $blocks (i32.lt_u (local.get $to) (local.get $toEnd))))))
