// Searches of four kinds, as people write them for GPUs (searches.h). At the scale 1, each loop takes about a second.
#include "searches.h"

// ---- integers of 64 bits ----

// Seeds of Java's generator whose first dice are all low.
SEARCH(java_seeds)
{
    for (u64 k = 0; k < 64; k++) {
        u64 state = ((n + INDEX * 64 + k) ^ 0x5deece66d) & 0xffffffffffff;
        int low = 0;
        for (; low < 12; low++) {
            state = (state * 0x5deece66d + 11) & 0xffffffffffff;
            if ((int)(state >> 17) % 6 > 2) break;
        }
        if (low == 12) atomicAdd(totals, 1ull);
    }
}

// Probable primes to the base 2.
SEARCH(fermat_primes)
{
    const u64 m = n + 2 * INDEX;
    u64 power = 1, base = 2;
    for (u64 e = m - 1; e; e >>= 1) {
        if (e & 1) power = power * base % m;
        base = base * base % m;
    }
    if (power == 1) atomicAdd(totals, 1ull);
}

// ---- loops of unequal length ----

SEARCH(collatz)
{
    u64 steps = 0;
    for (u64 x = n + INDEX; x != 1; steps++) x = x % 2 ? 3 * x + 1 : x / 2;
    atomicMax(totals, steps << 40 | INDEX);
}

// Numbers that are smaller than the sum of their divisors, unless they have a square factor.
SEARCH(abundant_numbers)
{
    const unsigned x = n + INDEX;
    u64 sum = 1;
    for (unsigned d = 2; d * d <= x; d++) {
        if (x % d) continue;
        if (x / d % d == 0) return;
        sum += d + x / d;
    }
    if (sum > x) atomicAdd(totals, 1ull);
}

// ---- backtracking on a small stack ----

// A thread's number places the first five queens.
SEARCH(queens)
{
    const unsigned all = (1u << n) - 1;
    unsigned columns[16], left[16], right[16], open[16], c = 0, l = 0, r = 0, code = INDEX * 7919 % (n * n * n * n * n);
    for (int row = 0; row < 5; row++, code /= n) {
        const unsigned bit = 1u << code % n;
        if (bit & (c | l | r)) return;
        c |= bit;
        l = (l | bit) << 1;
        r = (r | bit) >> 1;
    }
    u64 found = 0;
    columns[0] = c;
    left[0] = l;
    right[0] = r;
    open[0] = all & ~(c | l | r);
    for (int depth = 0; depth >= 0;) {
        if (!open[depth]) {
            depth--;
            continue;
        }
        const unsigned bit = open[depth] & -open[depth];
        open[depth] ^= bit;
        c = columns[depth] | bit;
        l = (left[depth] | bit) << 1;
        r = (right[depth] | bit) >> 1;
        if (c == all) {
            found++;
            continue;
        }
        depth++;
        columns[depth] = c;
        left[depth] = l;
        right[depth] = r;
        open[depth] = all & ~(c | l | r);
    }
    atomicAdd(totals, found);
}

// Colourings with three colours of a graph that the thread's number chooses.
SEARCH(colourings)
{
    unsigned earlier[24];
    int colour[24];
    u64 state = INDEX * 0x9e3779b97f4a7c15 + 1, found = 0;
    for (int v = 0; v < (int)n; v++) {
        state = state * 6364136223846793005 + 1442695040888963407;
        earlier[v] = state >> 40 & state >> 16 & ((1u << v) - 1);
    }
    int v = 0;
    colour[0] = -1;
    while (v >= 0) {
        if (++colour[v] == 3) {
            v--;
            continue;
        }
        bool fits = true;
        for (int u = 0; u < v && fits; u++) fits = !(earlier[v] >> u & 1) || colour[u] != colour[v];
        if (!fits) continue;
        if (v + 1 == (int)n)
            found++;
        else
            colour[++v] = -1;
    }
    atomicAdd(totals, found);
}

// ---- histograms ----

// Of the distances between points in a cube.
SEARCH(distances)
{
    const int i = INDEX % n;
    const float x = in[3 * i], y = in[3 * i + 1], z = in[3 * i + 2];
    for (int j = i + 1; j < (int)n; j++) {
        const float dx = x - in[3 * j], dy = y - in[3 * j + 1], dz = z - in[3 * j + 2];
        atomicAdd(&totals[(int)(sqrtf(dx * dx + dy * dy + dz * dz) * 256)], 1ull);
    }
}

// Of the sums of three dice.
SEARCH(dice)
{
    unsigned state = INDEX * 2654435761u + 1;
    for (u64 k = 0; k < n; k++) {
        int sum = 0;
        for (int die = 0; die < 3; die++) {
            state ^= state << 13;
            state ^= state >> 17;
            state ^= state << 5;
            sum += state % 6;
        }
        atomicAdd(&totals[sum], 1ull);
    }
}

int main(int count, char **words)
{
    const search all[] = {ROW(java_seeds, 8000, 1ull << 40),       ROW(fermat_primes, 30000, 3000000001),
                          ROW(collatz, 12000, 1000000000),         ROW(abundant_numbers, 1000, 10000000),
                          ROW(queens, 2500, 15),                   ROW(colourings, 16, 20),
                          ROW(distances, 320, 16384),              ROW(dice, 1000, 1000)};
    return run_searches(all, count, words);
}
