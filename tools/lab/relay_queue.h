// Delay queue for packets, ordered by due time and then by arrival. Packets are read directly into the queue and
// written from there, without copies. Memory grows with the queued bytes, up to a limit. Pure; one thread.
#ifndef TOOLS_LAB_RELAY_QUEUE_H
#define TOOLS_LAB_RELAY_QUEUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { RELAY_PACKET_MAX = 65536 + 64 };

struct relay_queue;

// Holds at most `bytes_max` bytes of packets.
struct relay_queue *relay_queue_new(size_t bytes_max);
void relay_queue_free(struct relay_queue *q);

// Buffer for the next packet, RELAY_PACKET_MAX bytes; NULL if the queue is full. It stays the same until
// relay_queue_add.
uint8_t *relay_queue_place(struct relay_queue *q);
// Adds the packet of `size` bytes in that buffer.
void relay_queue_add(struct relay_queue *q, size_t size, uint64_t due_ns);
// The packet that is due first, with its time and size; NULL if there is none.
const uint8_t *relay_queue_first(const struct relay_queue *q, uint64_t *due_ns, size_t *size);
void relay_queue_drop_first(struct relay_queue *q);

#endif
