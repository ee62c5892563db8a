// A user's program for cases_kernel_steps.py: a launch over rows, whose output stays and feeds the next launch.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/mycel.h"

enum { ROWS = 5000 };

static const char source[] = "__global__ void k(const int *x, const int *offset, int factor, int *y, int64_t *sum) {\n"
                             "    if (mycel_index() >= mycel_over) return;\n"
                             "    atomicAdd(sum, (int64_t)(y[mycel_index()] = x[mycel_index()] * factor + *offset));\n"
                             "}\n";

static void require(int holds, const char *what)
{
    if (holds) return;
    fprintf(stderr, "%s: %s\n", what, mycel_explain());
    exit(1);
}

int main(void)
{
    static int x[ROWS], y[ROWS];
    int offset = -3;
    int64_t sum, expected = 0;
    struct mycel *m;
    struct mycel_kernel *k;
    struct mycel_collection *rows, *shared, *once, *twice;
    for (int i = 0; i < ROWS; i++) x[i] = i, expected += (2 * i + offset) * -5 + offset;
    require(!mycel_open(&m, NULL) && !mycel_kernel_open(m, source, NULL, &k), "open");
    require(!mycel_shard(m, x, ROWS, sizeof *x, &rows) && !mycel_share(m, &offset, sizeof offset, &shared), "shard");
    struct mycel_kernel_argument arguments[] = {{"x", "collection", rows, 0, 0},
                                                {"offset", "collection", shared, 0, 0},
                                                {"factor", "2", NULL, 0, 0},
                                                {"y", "keep:i32:1", &once, 0, 0},
                                                {"sum", "sum:1", &sum, sizeof sum, 0}};
    struct mycel_launch launch = {.size = sizeof launch, .over = ROWS, .arguments = arguments, .argument_count = 5};
    require(!mycel_kernel_launch(k, &launch), "the first launch");
    arguments[2].value = "0.5";
    require(mycel_kernel_launch(k, &launch) == MYCEL_USAGE && strstr(mycel_explain(), "factor"), "a wrong number");
    setenv("MYCEL_PROGRAM", "/bin/false", 1);
    arguments[0].data = once;
    arguments[2].value = "-5";
    arguments[3].data = &twice;
    require(!mycel_kernel_launch(k, &launch) && sum == expected, "the second launch, without the program");
    require(!mycel_gather(twice, y, sizeof y), "gather");
    for (int i = 0; i < ROWS; i++) require(y[i] == (2 * i + offset) * -5 + offset, "an element");
    mycel_kernel_close(k);
    mycel_close(m);
    return 0;
}
