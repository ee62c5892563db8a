// The user's choice of devices for a queue: the words of MYCEL_ON, or, for a queue without a peer, the default in the
// file mycel/on of XDG_CONFIG_HOME.
//
//   MYCEL_ON names devices   they are taken, and `gpu` fails without a usable one
//   the file names devices   they are taken; without a usable GPU the cores are, and the process says so once
//   neither does             the cores are taken, and a terminal gets one note if there is a GPU (client/gpu_note.h)
//
// A fork of a process that has used GPUs always takes the cores, and says so once.
#ifndef HIP_ARRAYS_GPUS_CHOICE_H
#define HIP_ARRAYS_GPUS_CHOICE_H

#include "hip/arrays/cores/engine.h"

#define ARRAY_DEFAULT_FILE "mycel/on"
// Names the only GPU that a queue takes, for `mycel hw --test`.
#define ARRAY_TESTED_GPU "MYCEL_TESTED_GPU"

enum array_devices_wish { ARRAY_ON_CORES, ARRAY_ON_GPUS, ARRAY_ON_ALL };
enum array_devices_wish array_devices_wished(void);  // by the words of MYCEL_ON alone
// The GPUs' targets among these words, as a mask of kernel_targets. A queue names them to the child that compiles.
uint32_t array_targets_wished(void);

struct array_devices;

struct array_choice {
    bool is_missing;     // neither MYCEL_ON nor the file names devices
    char variable[320];  // for that child: "MYCEL_ON=gpu,gfx942"
};

// Opens the chosen devices of this machine; `out` gets NULL for the cores alone. Errors as array_devices_open.
CORE_MUST_USE int array_choice_open(struct array_choice *choice, struct array_engine *engine,
                                    struct array_devices **out, char why[ARRAY_WHY_SIZE]);

#endif
