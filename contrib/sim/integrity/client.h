/*
 * client.h
 *	  Local transactions that other nodes will apply.
 */
#ifndef INTEGRITY_CLIENT_H
#define INTEGRITY_CLIENT_H

#include "state.h"

void client_begin(Node *node, int client, bool only_inserts);
void client_run(Node *node, Change change, bool is_unchecked);
void client_commit(Node *node, int client);
void client_toggle_key(Node *node, int fk);
void client_end_exemptions(Node *node, int fk);

#endif /* INTEGRITY_CLIENT_H */
