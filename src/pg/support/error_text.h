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

/*
 * The last error of a worker, an origin or a join, kept in shared memory for the views. The message
 * is empty if there is no error.
 */
typedef struct RpError
{
	char message[RP_ERROR_TEXT_SIZE];
	char hint[RP_ERROR_TEXT_SIZE];
	bool quotes_rows; /* the texts may contain values of rows */
	TimestampTz at;   /* when the error was stored */
} RpError;

/*
 * Store a message and a hint in *error, with the current time. Texts that are too long are
 * truncated at a character boundary. hint may be NULL. Raises no error.
 */
void rp_error_set(RpError *error, const char *message, const char *hint, bool quotes_rows);
/*
 * Replace the message and the hint of an error by RP_HIDDEN_ERROR if they may quote rows that the
 * current user may not see. Pass a copy of the error in local memory, and hold no LWLock.
 */
void rp_error_hide(RpError *error);
/*
 * Copy a string into the buffer `to` of `size` bytes. A string that is too long is truncated at a
 * character boundary. NULL counts as empty.
 */
void rp_text_store(char *to, size_t size, const char *text);

/* Return whether the text of an error with this code may contain values of rows. */
bool rp_error_quotes_rows(int sqlerrcode);
/*
 * Replace an error text by RP_HIDDEN_ERROR if quotes_rows is true, and the current user may not see
 * rows (rp_user_may_see_error_rows). `text` is a buffer of RP_ERROR_TEXT_SIZE bytes. This reads the
 * system catalogs, so the caller must hold no LWLock.
 */
void rp_error_hide_rows(char *text, bool quotes_rows);
/*
 * Return whether the current user may see error texts that quote rows. This requires the privileges
 * of pg_read_all_data.
 */
bool rp_user_may_see_error_rows(void);

/* The text that replaces an error which the user may not see, as in the server's own views. */
#define RP_HIDDEN_ERROR "<insufficient privilege>"

#endif /* RP_ERROR_TEXT_H */
