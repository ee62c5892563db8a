// The header of a batch script: the options in its #SBATCH lines, read by the rules of sbatch(1). Pure.
//
// The header ends at the first line that is neither blank nor a comment. A directive begins in the first column. Its
// words may have quotes and backslashes, and # begins a comment. Options have getopt_long's forms, so a long name may
// be abbreviated. The last value of an option counts.
#ifndef TOOLS_JOB_BATCH_HEADER_H
#define TOOLS_JOB_BATCH_HEADER_H

#include <jansson.h>

#include "core/bytes.h"
#include "tools/cli/args.h"

enum batch_treatment {
    BATCH_FOLLOWED,     // batch_request.h reads it
    BATCH_IGNORED,      // It concerns Slurm's cluster, and not the job's result.
    BATCH_UNSUPPORTED,  // It would change the result, or sbatch doesn't know it.
};

// Adds the options to the object `options`, by their whole long names. A switch's value is "". The values needn't be
// UTF-8. CORE_ERR_USAGE with `error` filled.
CORE_MUST_USE enum core_err batch_header_read(struct slice script, json_t *options, char error[ARGS_ERROR_SIZE]);
// Sets an option by the text NAME=VALUE or NAME, or removes it by NAME=.
void batch_header_override(json_t *options, const char *text);
enum batch_treatment batch_header_treatment(const char *name);

#endif
