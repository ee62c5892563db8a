// Blender versions that members lend, with their devices. One thread.
#ifndef TOOLS_TASK_RENDER_OFFERS_H
#define TOOLS_TASK_RENDER_OFFERS_H

#include "node/task/film/render.h"
#include "tools/cli/call.h"

enum { RENDER_OFFERS_MAX = 32, RENDER_WHO_SIZE = 512 };

// A version on a kind of device, and the members that offer it.
struct render_offer {
    char version[RENDER_VERSION_SIZE];
    enum render_device device;
    unsigned peers;
    char peer_name[RENDER_WHO_SIZE];
};

struct render_wanted {
    const char *wrote;    // version that wrote the file: older ones can't read it
    const char *made_by;  // version that made the existing frames; "": any
    enum render_device device;
};

struct render_offers {
    struct render_offer list[RENDER_OFFERS_MAX];
    size_t count;
    const struct render_offer *best;   // best matching offer; NULL: none ..
    const struct render_offer *other;  // .. and this one has at least the device; NULL: none
};

// Queries members until an offer matches, or until no member is left that may still offer one (because the peer, or its
// Blender, has just started). Returns the exit status.
int render_offers_ask(struct call *call, const struct render_wanted *wanted, struct render_offers *offers);

#endif
