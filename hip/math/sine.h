// Sine and cosine with the same bits on every machine (docs/specs/numerics.md): polynomials over fma after a fixed
// range reduction. Pure; any thread.
#ifndef HIP_MATH_SINE_H
#define HIP_MATH_SINE_H

// x in radians, |x| <= 65536; beyond it the error grows.
float hip_math_sin(float x);
float hip_math_cos(float x);

#endif
