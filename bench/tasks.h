// Tasks over two local peers: parts a second that print a line, make a file, have no result or start no process; how
// soon one is done; and a waiting peer's memory. With --compare beside HyperQueue, GNU parallel, Ray and Dask.
#ifndef BENCH_TASKS_H
#define BENCH_TASKS_H

#define BENCH_TASKS_PARTS "processes many one memory"

struct bench;

int bench_tasks(struct bench *b);

#endif
