/*
 * removed_rows.h
 *	  Counts the rows that a database loses if it gets the rows of a member.
 */
#ifndef CLI_REMOVED_ROWS_H
#define CLI_REMOVED_ROWS_H

#include "session.h"

/* Print these numbers, as a part of a plan. Does nothing with --yes. member may be NULL. */
void removed_rows_print(const Session *node, const Session *member);

#endif /* CLI_REMOVED_ROWS_H */
