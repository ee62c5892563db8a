// Jobs that 1.7 has submitted, and that go on after an upgrade. Their supervisor stays, with the record and the
// registration. Its child turns from a Python into `mycel job-waiter`, and back, with the job's state in variables.
// Either step now leads here, and makes that child a supervisor of today, which passes its notes on.
#ifndef TOOLS_JOB_FROM_1_7_H
#define TOOLS_JOB_FROM_1_7_H

#include <stdbool.h>

struct supervisor;

// Turns `job-waiter HOME REQUEST PYTHON SCRIPT command job WORDS..` into `job run WORDS..`. False: it has another form.
bool job_from_1_7_rewrite(int *argc, char ***argv);
bool job_is_from_1_7(void);
void job_from_1_7_adopt(struct supervisor *s);  // after supervisor_open

#endif
