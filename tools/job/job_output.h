// The way of a job's output from its streams to its record and the console. A sweep's job also writes whole lines to
// its sweep's, behind its number. One thread.
#ifndef TOOLS_JOB_JOB_OUTPUT_H
#define TOOLS_JOB_JOB_OUTPUT_H

#include "tools/job/job.h"

bool job_output_copy(struct supervised_job *j, enum console_side side);  // false: the stream has nothing now
void job_output_flush(struct supervised_job *j);                         // ends the unfinished lines
// Prints a line of ours, behind the output so far. Others' text in it stays text.
__attribute__((format(printf, 2, 3))) void job_say(struct supervised_job *j, const char *format, ...);

#endif
