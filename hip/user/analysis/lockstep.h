// Analysis of volatile accesses in a program's kernel. The search for races (thread_races.h) never reports these, so a
// warp must keep step (marks.h) even where only one side of an exchange is volatile. Pure; any thread.
#ifndef HIP_USER_ANALYSIS_LOCKSTEP_H
#define HIP_USER_ANALYSIS_LOCKSTEP_H

#include "hip/user/formats/bundle.h"

struct kernel_lockstep {
    bool at_stores;  // an array gets volatile stores, and is read
    bool at_loads;   // an array gets volatile loads, and only plain stores
};

struct kernel_lockstep kernel_lockstep_find(struct slice module);  // takes the module of usage.h

#endif
