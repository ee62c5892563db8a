// Multiplies a frozen matrix of 256 by 512 by rows of 8-bit activations, ROUNDS times, by one of aarch64's kernels:
// answer ROWS ROUNDS neon|dotprod|i8mm. answer.sh counts what that takes.
#include "llm/hip/cpu/answer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void pool_barrier(struct pool *p)  // with one thread there is nobody to wait for
{
    (void)p;
}

int main(int count, char **words)
{
    enum { OUT = 256, IN = 512 };
    static const char *const names[] = {"neon", "dotprod", "i8mm"};
    cpu_kernel *const kernels[] = {answer_neon, answer_dotprod, answer_i8mm};
    struct hip_frozen a = {.weight = {NULL, HIP_WEIGHT_Q4_0, OUT, IN, 0}, .ldx = IN, .ldy = OUT};
    size_t k = 0;
    if (count != 4) return 2;
    while (k < 2 && strcmp(words[3], names[k])) k++;
    a.rows = strtoul(words[1], NULL, 10);
    float *x = calloc(a.rows * IN, sizeof *x), *y = calloc(a.rows * OUT, sizeof *y);
    void *w = calloc(OUT, hip_weight_row_size(HIP_WEIGHT_Q4_0, IN));
    struct cpu_worker worker = {.threads = 1, .scratch = calloc(CPU_SCRATCH, 4), .shared = calloc(CPU_SCRATCH, 4)};
    if (!x || !y || !w || !worker.scratch || !worker.shared) return 1;
    a.x = x, a.y = y, a.weight.data = w;
    const struct answer_launch launch = {&a, ANSWER_MOST};
    for (unsigned long n = strtoul(words[2], NULL, 10); n; n--) kernels[k](&launch, &worker);
    return 0;
}
