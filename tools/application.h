// The application on the runtime: its kinds of work, its kernels and its commands. The runtime includes no header of
// an application, and calls one only through this table. The program's main function sets it once, before tools_main.
#ifndef TOOLS_APPLICATION_H
#define TOOLS_APPLICATION_H

#include <jansson.h>

#include "node/node.h"
#include "tools/cli/commands.h"

struct record_folder;

// Its records (tools/record/record.c). Functions with a call return the exit status.
struct application_records {
    bool (*is_file)(const char *path);  // is it a file of a kind that it verifies?
    int (*verify_file)(struct call *call);
    // For an open folder that is no kernel's. `witnesses`: the checked cosignatures, for --json.
    int (*verify)(struct call *call, struct record_folder *f, json_t *witnesses);
    int (*show)(struct call *call, struct record_folder *f, const char *run);  // the one that isn't NULL
    int (*credits)(struct call *call, struct record_folder *f);                // its objects are unchecked
};

// Without an application, all fields are zero.
struct application {
    // Its kinds of work (node/driver.h), which are opened after node/runs and before the runtime's other ones. The last
    // one is NULL.
    const struct driver *const *drivers;
    const struct device_kernels *kernels;
    const struct command_rows *commands;
    size_t command_count;
    const struct application_records *records;
    // Appends the test rows at `path`, called `name`, to `*file`, which it opens if it is -1. Returns the exit status.
    int (*read_test_rows)(struct call *call, const char *path, const char *name, int *file);
};

void application_set(const struct application *application);
const struct application *application_get(void);  // never NULL
// The kinds of work of the runtime and of the application, for node_run. Add the runtime's new ones to application.c
// and to build/layers.zig.
const struct node_program *application_peer(void);

#endif
