#include "node/build_info.h"

#include <hwloc.h>
#include <jansson.h>
#include <msgpack.h>
#include <sodium.h>
#include <stdio.h>
#include <zmq.h>

#include "hip/facts.h"

void node_about(struct node_about *about)
{
#ifdef __OPTIMIZE__
    about->build = "release";
#else
    about->build = "debug";
#endif
    int major, minor, patch;
    zmq_version(&major, &minor, &patch);
    snprintf(about->zmq, sizeof about->zmq, "%d.%d.%d", major, minor, patch);
    unsigned api = hwloc_get_api_version();
    snprintf(about->hwloc, sizeof about->hwloc, "%u.%u.%u", api >> 16, api >> 8 & 255, api & 255);
    snprintf(about->sodium, sizeof about->sodium, "%s", sodium_version_string());
    snprintf(about->jansson, sizeof about->jansson, "%s", jansson_version_str());
    snprintf(about->msgpack, sizeof about->msgpack, "%s", msgpack_version());
    struct hip_facts cpu;
    snprintf(about->kernels, sizeof about->kernels, "%s", hip_cpu_facts(1, &cpu) ? cpu.isa : "none");
}
