#include "node/own_certificate.h"

#include <string.h>

#include "core/check.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

bool own_certificate_take(const struct work_parts *p, struct slice certificate)
{
    enum core_err err = self_certificate_set(p->self, &p->rt->home, certificate);
    if (err) {
        runtime_disk_failed(p->rt, err, "its certificate");
        return false;
    }
    links_set_certificate(p->network->links, certificate);
    const struct slice name = {(const uint8_t *)p->self->own.name, strlen(p->self->own.name)};
    err = peer_certificate_set(p->protocol->peer, name, certificate, p->rt->now_ms, &p->protocol->out);
    check(!err);  // it was verified, so it fits
    protocol_perform(p->protocol);
    return true;
}
