// Tasks over two local peers: parts a second that start a process, and that don't; how soon one is done; and what a
// peer takes that waits for some. With --compare beside Ray and Dask with two workers.
#ifndef BENCH_TASKS_H
#define BENCH_TASKS_H

#define BENCH_TASKS_PARTS "processes many one memory"

struct bench;

int bench_tasks(struct bench *b);

#endif
