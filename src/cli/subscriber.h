/*
 * subscriber.h
 *	  What init and add do about logical replication, built-in or by pglogical.
 */
#ifndef CLI_SUBSCRIBER_H
#define CLI_SUBSCRIBER_H

#include "session.h"

/* Exit with the commands that convert the publications FOR ALL TABLES, if there are any. */
void publications_check(Session *node);

/* Return whether subscriptions connect a database that is no node yet with the group of via. */
bool subscriber_is_found(Session *node, Session *via);
/* Exit unless its schema is that of the group, and the user accepts the plan. Changes nothing. */
void subscriber_confirm(Session *node, Session *via);
/* Directly before the join: disable these subscriptions, and set the replica identities. */
void subscriber_detach(Session *node, Session *via);
/* After the join, drop the disabled ones and their slots. */
void subscriber_finish(Session *node, Session *via);

#endif /* CLI_SUBSCRIBER_H */
