/*
 * error_text.h
 *	  Who may see the text of an error.
 *
 * The views show the last error of a worker, an origin and a join to pg_monitor, which may not read
 * tables. An error that the data of a row causes can quote this row, and so can one that a user's
 * function raises. Such a text is only for roles that may read all tables. The server's log has it
 * in full.
 */
#ifndef RP_ERROR_TEXT_H
#define RP_ERROR_TEXT_H

#include "postgres.h"

/* Return whether the text of an error with this code may contain values of rows. */
bool rp_error_quotes_rows(int sqlerrcode);
/*
 * Replace the text (RP_ERROR_TEXT_SIZE bytes) unless the current user may see it. Reads the
 * catalog, so hold no lock.
 */
void rp_error_hide_rows(char *text, bool quotes_rows);
/* Return whether the current user may see it. */
bool rp_error_shows_rows(void);

/* What others see instead, as in the server's own views. */
#define RP_HIDDEN_ERROR "<insufficient privilege>"

#endif /* RP_ERROR_TEXT_H */
