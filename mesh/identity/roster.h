// The roster of a public mesh: its present stewards. They are the charter's founders, changed by the replacements that
// a quorum of stewards has signed since. Pure; any thread.
#ifndef MESH_IDENTITY_ROSTER_H
#define MESH_IDENTITY_ROSTER_H

#include "mesh/address.h"
#include "mesh/identity/charter.h"

struct roster_steward {
    struct core_id id;
    struct address_list addresses;  // from its card
};

struct roster {
    uint32_t serial;  // number of replacements so far
    uint32_t count;   // 0: the mesh isn't public
    struct roster_steward stewards[CHARTER_FOUNDERS_MAX];  // ascending by id
};

#endif
