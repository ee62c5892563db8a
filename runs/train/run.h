// Training runs: the row of this kind of job for the table of kinds (runs/job.h). run.c explains the course of a run;
// runs.h has the functions that read its state.
#ifndef RUNS_TRAIN_RUN_H
#define RUNS_TRAIN_RUN_H

#include "runs/job.h"

extern const struct job_kind train_kind;

#endif
