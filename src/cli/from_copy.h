/*
 * from_copy.h
 *	  Turns a standby or a restored backup of a member into a further node, for the command add.
 */
#ifndef CLI_FROM_COPY_H
#define CLI_FROM_COPY_H

#include "session.h"

/*
 * If the database is a physical copy of a member, print the plan, let it begin to join, and return
 * true. Exits for any other standby.
 */
bool copy_adopt(Session *node, Session *via);

/*
 * Return whether a database that has tables, and is no node, comes from a member. If so, the user
 * has confirmed that its rows are replaced.
 */
bool backup_accept(Session *node, Session *via);

/* Let the next rejoin() compare all tables, if the server accepts writes without our library. */
void unguarded_rows_distrust(Session *node);

#endif /* CLI_FROM_COPY_H */
