// Progress line of a queue (queue.h): once a launch has run for three seconds, a thread shows its part, its remaining
// time and its devices on the terminal. The line is erased before the program hears of the launch's end. A queue has
// none unless standard error is a terminal, and all functions take NULL for that. Any thread.
#ifndef HIP_ARRAYS_QUEUE_PROGRESS_H
#define HIP_ARRAYS_QUEUE_PROGRESS_H

#include "hip/arrays/common/operation.h"
#include "hip/arrays/cores/cores.h"

enum { PROGRESS_DEVICES_SIZE = 200 };

struct progress;

// `cores` count the blocks of a queue without a peer; otherwise NULL. Returns NULL without a terminal, or memory.
struct progress *progress_open(const struct array_cores *cores);
void progress_close(struct progress *p);

// Names the running launch. Further calls for the same one only change the rest. `part` and `rest_ns` are negative if
// they are unknown.
void progress_note(struct progress *p, const struct array_operation *op, const char *devices, double part,
                   double rest_ns);
void progress_end(struct progress *p);    // no launch runs
void progress_erase(struct progress *p);  // before other text is printed

#endif
