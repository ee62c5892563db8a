// Links to other peers and their traffic: which links there are and what they are for, messages that wait for a dial,
// refused messages, and which links to close. node/receive.c dispatches received messages. Loop's thread.
#ifndef NODE_NET_NETWORK_H
#define NODE_NET_NETWORK_H

#include <stdbool.h>
#include <stdint.h>

#include "core/message.h"
#include "mesh/links.h"
#include "node/net/dial_history.h"
#include "node/net/send_queue.h"

enum { NODE_LINKS_MAX = 1024, NODE_STRIKES_MAX = 16, NODE_TYPES = 128, NODE_MISSED = 32 };
enum { NODE_GUESTS_MAX = 8192 };  // links of guests on a steward, which have no `struct node_link`
// Messages sent within this time before a link went down may not have arrived. An idle link stays longer than that.
enum { NODE_LOST_MS = 9000 };

// Counts the answers to one member's questions of a kind, in the second that began at `since_ms`.
struct node_answers {
    uint64_t since_ms;
    uint32_t count;
};

struct node_link {
    struct core_id id;
    bool used;
    bool unwanted;       // gossip has hung up; the link stays while another part uses it
    bool worked;         // data of rounds went over it, and will again
    uint64_t used_ms;    // time of this peer's last message that wasn't gossip's
    uint32_t meets;      // number of attempts to replace a relayed link by a direct one, ..
    uint64_t meets_ms;   // .. and time of the last one (node/net/relays.h)
    uint32_t invited;    // number of open invitations that the member was told, ..
    uint64_t let_in_ms;  // .. and when it was told last
    uint64_t kept_ms;    // last time at which it was needed as a relay (node/net/relays.h), or for an open request
    uint32_t strikes;
    uint64_t ping_nonce, ping_us;  // gossip's last ping over this link
    // Rate in bytes a second, measured when a map last needed it, and when that was (node/look/map.c).
    uint64_t rate, rate_bytes, rate_ms;
    // Answers to its questions (node/doctor/dialback.c, llm/node/train/trace.c, node/store/keeper.c).
    struct node_answers check, trace, inventories, script;
    struct core_hash host;
    bool outside;          // there is a router in between, or the link is relayed
    bool lan;              // no router is in between, not even one whose outer address lies on this LAN
    bool afar, afar_open;  // this peer dialled it beyond a router, at a public address
};

// Data dropped for lack of room in this peer's queues. All of it is requested or sent again.
struct node_dropped {
    uint64_t outbox;    // effects of a step
    uint64_t outbound;  // messages waiting for a dial
    uint64_t blobs;     // bulk data of a round
    uint64_t chunks;    // answers to members with too many requests in progress
    uint64_t waiters;   // members waiting for an index
};

// Dials of a public mesh's stewards (node/net/steward_links.h).
struct steward_links {
    struct steward_link {
        struct core_id id;
        uint32_t tries;    // dials since a link last stayed up
        uint64_t dial_ms;  // earliest time of the next dial
    } items[CHARTER_FOUNDERS_MAX];
    uint32_t count;
    uint64_t quorum_ms;  // when this peer last reached a quorum of them; 0: never
};

struct network {
    struct runtime *rt;
    const struct self *self;
    struct protocol *protocol;
    const struct blobs *blobs;                                                 // bulk data to be sent
    const struct discovery *discovery;                                         // where peers were heard
    void (*sent)(void *context, const struct core_hash *run, uint64_t bytes);  // called for each sent message of a run
    void *context;
    // Possible relayed paths for dialling this member (node/net/relays.h).
    uint32_t (*ways)(struct network *net, const struct core_id *peer, struct links_relay ways[LINKS_RELAYS_MAX],
                     bool *before);
    struct links *links;
    struct node_link *link;  // NODE_LINKS_MAX places, of which none from `link_count` on is used
    uint32_t link_count;
    uint64_t linked_ms;  // when the last link ended; 0: there was none
    struct send_queue outbound;
    struct steward_links stewards;
    struct sum_traffic *sum_traffic;  // node/net/sum_traffic.h
    struct dial_history dials;
    struct {
        struct core_id id;
        uint64_t at_ms;
    } missed[NODE_MISSED];  // peers that can't be reached directly, since both routers block it (node/net/relays.h)
    uint32_t missed_next;
    struct {
        struct core_id id;
        struct address at;
        uint16_t from;
        uint64_t until_ms;
    } parted[NODE_MISSED];  // lost links that went from router to router (node/net/relays.h)
    uint32_t parted_next;
    struct core_hash here;  // hash of this peer's addresses at the last check
    // messages refused by this node and its protocols: false data, malformed messages, joiners; ..
    uint64_t refused;
    uint64_t refused_by[NODE_TYPES][CORE_ERR_COUNT];  // .. by type of message and error
    struct node_dropped dropped;
    uint64_t sponsor_dial_ms;
    uint64_t key_search_ms;  // earliest time of the next search for a key (node/net/other_release.h)
};

// Allocates the table of links, which its owner frees. CORE_ERR_NO_MEMORY.
CORE_MUST_USE enum core_err node_links_open(struct network *net);
// The number of links that this process's limit of open files allows.
uint32_t node_links_most(void);
uint32_t node_guests_most(void);  // the same for a steward's guests
// As links_options.needs.
bool node_link_is_needed(struct network *net, const struct core_id *id, bool is_pressed);
// Handles a link that has come up or gone down.
void node_link_note(struct network *net, const struct link_event *e);
void node_link_forget(struct network *net, const struct core_id *id);
struct node_link *node_link_find(struct network *net, const struct core_id *id);
// The address block of a linked guest, on a steward (mesh/address_block.h). False: it has no link.
bool node_link_block(const struct network *net, const struct core_id *id, uint8_t out[ADDRESS_BLOCK_SIZE]);
bool node_linked(const struct network *net);  // to any peer
// Ends the work with a peer that doesn't answer. A pinned link stays up for its job, and any other is closed.
void node_link_give_up(struct network *net, const struct core_id *id);
// Notes that a part other than gossip uses the link.
void node_link_mark_used(struct network *net, struct node_link *link);
// Is one more answer allowed, with at most `most` a second? It is counted.
bool node_answer_due(struct node_answers *answers, uint64_t now_ms, uint32_t most);

// Counts a refused message of that type. A strike also counts against the linked peer, and in the end closes its link.
void node_refused(struct network *net, enum message_type type, enum core_err err);
void node_strike(struct network *net, const struct core_id *id, enum message_type type, enum core_err err);

// Call it once a second: closes idle links, looks for the mesh, drops messages that have waited too long, and accepts
// joiners while there is an open invitation.
void node_links_tick(struct network *net);

#endif
