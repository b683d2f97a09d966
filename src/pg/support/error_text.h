/*
 * error_text.h
 *	  Errors that the views show, and who may see their text.
 *
 * The views show the last error of a worker, an origin and a join to pg_monitor, which may not read
 * tables. An error can quote a row if the row's data caused it, or if a user's function raised it.
 * Such a text is shown only to roles that may read all tables. The server's log has it in full.
 */
#ifndef RP_ERROR_TEXT_H
#define RP_ERROR_TEXT_H

#include "postgres.h"

#include "datatype/timestamp.h"

#define RP_ERROR_TEXT_SIZE 512

/* An error in shared memory. The message is empty if there is none. */
typedef struct RpError
{
	char message[RP_ERROR_TEXT_SIZE];
	char hint[RP_ERROR_TEXT_SIZE];
	bool quotes_rows; /* the texts may contain values of rows */
	TimestampTz at;
} RpError;

/*
 * Store an error with the current time. Its texts are truncated to whole characters. hint may be
 * NULL. Raises no error.
 */
void rp_error_set(RpError *error, const char *message, const char *hint, bool quotes_rows);
/*
 * Replace the texts of an error by RP_HIDDEN_ERROR unless the current user may see them. Pass a
 * copy in local memory, and hold no LWLock.
 */
void rp_error_hide(RpError *error);
/* Copy a text into a buffer of this size, truncated to whole characters. NULL counts as empty. */
void rp_text_store(char *to, size_t size, const char *text);

/* Return whether the text of an error with this code may contain values of rows. */
bool rp_error_quotes_rows(int sqlerrcode);
/*
 * Replace the text (RP_ERROR_TEXT_SIZE bytes) unless the current user may see it. This reads the
 * catalog, so the caller must hold no LWLock.
 */
void rp_error_hide_rows(char *text, bool quotes_rows);
/* Return whether the current user may see error texts that quote rows. */
bool rp_error_shows_rows(void);

/* The text that unprivileged users see instead, as in the server's own views. */
#define RP_HIDDEN_ERROR "<insufficient privilege>"

#endif /* RP_ERROR_TEXT_H */
