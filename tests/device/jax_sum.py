"""A job's program for JAX: prints the kind of its device, and a product's sum that is exact in floats."""
import jax
import jax.numpy as jnp

square = (jnp.arange(64 * 64) % 3).reshape(64, 64).astype(jnp.float32)
print(jax.devices()[0].platform, float(jax.jit(lambda x: (x @ x).sum())(square)))
