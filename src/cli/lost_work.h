/*
 * lost_work.h
 *	  Shows lost work, and saves displaced rows before a node loses them.
 */
#ifndef CLI_LOST_WORK_H
#define CLI_LOST_WORK_H

#include "session.h"

/* Print the view lost_work, if it has rows. `table` is an SQL constant, and can be NULL in SQL. */
void lost_work_print(Session *node, const char *table);
/* Warn if the database has displaced rows. Call this before a confirmation. */
void displaced_announce(Session *node);
/* Write them to the file of --save-displaced, if that is given. Exits if it cannot. */
void displaced_save(Session *node);

#endif /* CLI_LOST_WORK_H */
