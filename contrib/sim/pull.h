/*
 * pull.h
 *	  Pulls the logs of other origins, and serves them to others.
 */
#ifndef SIM_PULL_H
#define SIM_PULL_H

#include "world.h"

/* Choose the peer to ask for each origin. */
void pull_plan(Node *node);
/* Ask a peer for the batches of all origins for which it was chosen. */
void pull_request(Node *node, uint32_t peer);
/* Answer a PULL. */
void pull_serve(Node *node, const Message *request);
/* Store the batches of a reply. */
void pull_receive(Node *node, const Message *reply);
/*
 * Make appended batches durable and publish them. Return whether there were any. If `slowly` is
 * set, a slow disk may delay this.
 */
bool pull_commit(Node *node, bool slowly);

#endif /* SIM_PULL_H */
