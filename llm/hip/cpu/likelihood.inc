// Probability of each token relative to the most likely one.

static void kernel_likelihood(const void *args, const struct cpu_worker *w)
{
    const struct hip_likelihood *a = args;
    check(w->threads <= CPU_SCRATCH && a->count);
    const struct cpu_range part = cpu_part(w, a->count, 64);
    w->shared[w->thread] = part.from < part.to ? row_max(a->x + part.from, part.to - part.from) : -INFINITY;
    cpu_barrier(w);
    float most = w->shared[0];
    for (uint32_t t = 1; t < w->threads; t++) most = w->shared[t] > most ? w->shared[t] : most;
    for (size_t i = part.from; i < part.to; i += W) {
        const size_t n = left(part.to, i);
        v_store_n(a->y + i, v_exp(v_mul(v_sub(v_load_n(a->x + i, n), v_set(most)), v_set(a->factor))), n);
    }
}
