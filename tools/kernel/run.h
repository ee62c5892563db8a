// One launch of a user's kernel at the command line: compiled, bound to its arguments, run, and printed. Functions that
// return an exit status have printed the error if it isn't 0. One thread.
#ifndef TOOLS_KERNEL_RUN_H
#define TOOLS_KERNEL_RUN_H

#include "hip/launcher/launcher.h"
#include "hip/user/compiler/compile.h"
#include "hip/user/formats/printed.h"
#include "hip/user/formats/results.h"
#include "tools/cli/call.h"

struct kernel_run {
    struct kernel_request request;  // its `bundle` has the bytes of ..
    struct kernel_bundle bundle;
    struct kernel_launch launch;
    // By argument: an input or inout as it is given, or a KERNEL_OUT for all blocks (kernel_memory_map), or NULL.
    void *buffers[KERNEL_PARAMETERS_MAX];
    char *descriptions[KERNEL_PARAMETERS_MAX];  // the record type of an inout's file, or NULL
    uint32_t blocks;                            // that are run
    uint32_t room;                              // blocks whose elements each `out` holds
    char undivided[KERNEL_WHY_SIZE];            // why the grid must be one part, on one core or GPU; or ""
    char *given;                                // the request's; malloc'd
    bool is_queued;                             // its bundle is one of hip/user/compiler/queued.h
    double compile_seconds;                     // for the profile of a library that has attached the command
    struct kernel_recording *recording;         // for --record, or NULL
    json_t *warnings;                           // texts for --json, or NULL
    struct {                                    // for steps.c; each by argument
        uint32_t split, kept;
        bool is_blank;                              // a split input has zeros in place of its rows
        bool has_offers;                            // .. and stands for those of offers
        char *words[KERNEL_PARAMETERS_MAX];         // as binding takes them
        uint64_t bytes[KERNEL_PARAMETERS_MAX];      // of an input's elements
        struct slice files[KERNEL_PARAMETERS_MAX];  // a split input's, mapped
        int descriptors[KERNEL_PARAMETERS_MAX];
    } steps;
    // ---- filled by whoever runs it, with each `out` ----
    struct kernel_merge merge;
    struct slice totals;  // the merged aggregate (hip/user/formats/results.h); malloc'd
    json_t *devices;      // see kernel_run_add_device
    json_t *more;         // further fields for --json, or NULL
};

// Reads the source, gets the signature, binds the arguments and examines the launch. `blocks`: the most that will be
// run, or 0 for all.
int kernel_run_open(struct call *call, struct kernel_run *run, uint32_t blocks);
// Its first step: reads the flags and the source.
int kernel_run_read_source(struct call *call, struct kernel_run *run, uint32_t blocks, struct kernel_grid *grid);
// Its second: tells the compiler the names of the arguments.
int kernel_run_name_arguments(const struct call *call, struct kernel_run *run);
int kernel_run_map_outs(const struct call *call, struct kernel_run *run,
                        uint32_t room);  // replaces each `out` and array
// Makes each `out` of numbers KERNEL_SCATTERED, and replaces it.
int kernel_run_scatter_outs(const struct call *call, struct kernel_run *run);
// Adds the changes of these blocks to the arrays.
int kernel_run_merge(const struct call *call, struct kernel_run *run, struct slice changes, uint32_t first,
                     uint32_t count);
int kernel_run_raced(const struct call *call, const struct kernel_run *run, const char *why);  // reports a race
// Reports a fault in these blocks. `why` NULL: they timed out.
int kernel_run_failed(const struct call *call, const struct kernel_run *run, uint32_t first, uint32_t count,
                      const char *why);
int kernel_run_compile(struct call *call, struct kernel_run *run, uint32_t targets);  // replaces the bundle
// Adds a row to the table of devices. `peer`: NULL for this machine; `seconds`: the device's time for its blocks.
void kernel_run_add_device(struct kernel_run *run, const char *peer, const char *device, uint64_t blocks,
                           double seconds);
// Shows the progress and the totals so far, which may be empty. Call it some times a second.
void kernel_run_progress(const struct call *call, const struct kernel_run *run, uint64_t blocks, struct slice totals);
// Reads the results of `totals` and the buffers; the caller frees them.
int kernel_run_results(struct call *call, struct kernel_run *run, struct kernel_results *results);
void kernel_run_close(struct kernel_run *run);
double kernel_run_clock(void);  // seconds

// ---- listing.c ----

const char *kernel_run_find_source(const struct call *call, const char *path);   // or the installed example
void kernel_run_name_source(const struct call *call, struct kernel_request *r);  // FILE, --name, -D and -I
bool kernel_run_list(struct call *call);  // false: the call is a check, and nothing was printed

// ---- trial.c ----

__attribute__((format(printf, 3, 4))) void kernel_run_warn(const struct call *call, struct kernel_run *run,
                                                           const char *format, ...);
// Sets `undivided`, warns, and refuses a launch whose result would be wrong. May replace the bundle.
int kernel_run_examine(struct call *call, struct kernel_run *run);
// Runs blocks from all over the grid, each with the buffers of its part on the mesh.
int kernel_run_try_parts(struct call *call, struct kernel_run *run, uint64_t timeout_s);
// Refuses a kernel that reads shared memory before it sets it. `check` does so last, after its table of devices.
int kernel_run_try_shared(struct call *call, struct kernel_run *run);
// A launcher can't replace its bundle. So this clears the request's `takes_interim`, unless the launch `may_take`
// interim code, and one of its blocks shows that it is short.
int kernel_run_weigh_interim(struct call *call, struct kernel_run *run, bool may_take);
// Traces blocks for the steps of about `limit_ms`, and reports a harmful race (hip/user/passes/races.h).
int kernel_run_try_races(struct call *call, struct kernel_run *run, uint64_t limit_ms);
// Cuts the launch into at most `most` parts, or one if it is `undivided`. False: a part is too large.
bool kernel_run_cut(const struct kernel_run *run, struct launcher_plan *plan, uint32_t most);

// ---- steps.c ----

// Writes the arguments' words as binding takes them, and notes the inputs that are split and the outputs that stay.
void kernel_run_plain_words(const struct call *call, struct kernel_run *run, const char **words);
int kernel_run_map_rows(const struct call *call, struct kernel_run *run, uint32_t argument, const char *path);
int kernel_run_settle_rows(const struct call *call, struct kernel_run *run);  // refuses what can't run over shards
void kernel_run_close_rows(struct kernel_run *run);
int kernel_run_on_shards(struct call *call, struct kernel_run *run);

// ---- recording.c; without --record these do nothing ----

int kernel_record_begin(struct call *call, struct kernel_run *run);  // before the launch; may replace the bundle
// Writes the record of the task, which is complete but not taken. An error is printed, and kernel_record_end returns
// it.
void kernel_record_keep(struct call *call, struct kernel_run *run, const char *task);
json_t *kernel_record_json(const struct kernel_run *run);  // borrowed; NULL: there is none
int kernel_record_end(const struct call *call, struct kernel_run *run);

// ---- devices ----

int kernel_run_refuse_size(const struct call *call, const struct kernel_run *run);  // after kernel_run_cut (mesh.c)

struct kernel_here {
    const struct kernel_image *image;
    uint32_t cores;
    bool reverse;
    uint64_t timeout_s;  // for some blocks; 0: none
};
// Runs the first run->blocks blocks in child processes (here.c).
int kernel_run_here(struct call *call, struct kernel_run *run, const struct kernel_here *how);
// Compiles for this machine's processor, and runs all blocks on its cores.
int kernel_run_on_own_cores(struct call *call, struct kernel_run *run);
// Compiles for the members' devices, and runs all blocks there (mesh.c).
int kernel_run_on_mesh(struct call *call, struct kernel_run *run);
int kernel_run_compile_for_steps(struct call *call, struct kernel_run *run);  // only the former

#endif
