// Writer of a recorder's function, and of the steps that replay it (hit_recorder.h). Memory and failures are the
// module's (ir.h). Pure; any thread.
#ifndef HIP_USER_PASSES_HIT_SITES_H
#define HIP_USER_PASSES_HIT_SITES_H

#include "hip/user/analysis/hit_analysis.h"

// Writes the blocks of the analysed function. They name its parameters %p0, %p1 and so on, and then %mycel.table and
// %mycel.shape.
void hit_sites_write(const struct hit_analysis *a, FILE *to);
// Writes a line of LLVM's text without its comment and groups of attributes. Numbered values get names, so that
// instructions may be added and left out.
void hit_write_line(FILE *to, const char *line);

#endif
