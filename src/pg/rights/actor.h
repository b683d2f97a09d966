/*
 * actor.h
 *	  As whom the process runs now, and whose code that is.
 */
#ifndef RP_RIGHTS_ACTOR_H
#define RP_RIGHTS_ACTOR_H

#include "postgres.h"

#include "rights/session_user.h"

/*
 * What kind of process this is. Each declaration lasts for the life of the process.
 */

/* Return whether this process is a worker of ours. */
bool rp_owners_are_in_worker(void);
/* Declare that this session belongs to another member, which has proven that. It is no client. */
void rp_owners_serve_peer(void);
/* Return whether that was declared. */
bool rp_session_is_of_peer(void);
/* Return whether the session belongs to no client: this is a worker, or it serves a member. */
bool rp_owners_share_session(void);
/*
 * Cancel the code of an owner if it runs longer than replp2p.change_timeout. The time counts from
 * rp_owner_begin() or the last rp_owner_next(), until rp_owner_end().
 */
void rp_owners_limit(void);
/* Like rp_owners_limit(), but cancel the code after max_ms at the latest. */
void rp_owners_limit_to(int max_ms);
/*
 * Let session_user remain the last owner after a commit. A series of small transactions on the
 * tables of one owner then changes it only once. The current user is not affected. session_user is
 * reset by an abort, and by the next switch to anybody but that owner.
 */
void rp_owners_keep_session_user(void);

/*
 * Questions about the running code.
 */

/* Why the running code has the rights of the current user. */
typedef enum RpCodeCaller
{
	RP_CALLED_BY_CLIENT,   /* a client has called the code, as it would without replp2p */
	RP_CALLED_FOR_COMMAND, /* a worker runs a command, or a statement of its own */
	RP_CALLED_FOR_TABLE    /* after rp_owner_begin(); any writer of the table can cause this */
} RpCodeCaller;

/* Return why the running code has the rights of the current user. */
RpCodeCaller rp_code_caller(void);
/*
 * Return the ordinary role whose code is running, or has called the running code. Returns
 * InvalidOid if there is none, and RP_NO_ROLE if there are several.
 */
Oid rp_owner_running(void);
/* Return whether a call that calls.c follows has begun, and not ended. */
bool rp_function_is_running(void);
/* Return whether our own statements run now, after rp_owner_leave_for_catalog(). */
bool rp_owner_is_catalog(void);
/*
 * Return whether a statement that starts in a worker comes from a user's code, and not from the
 * worker itself. A user's code is code of a table's owner, code called by a restricted command
 * (rp_role_begin), or a rule. `text` is the text of the statement, and `table` is the table to
 * which it writes.
 */
bool rp_is_users_statement(const char *text, Oid table);
/*
 * Declare that we are about to run a statement of our own on `table`, as the role to which we have
 * switched. rp_is_users_statement() then returns false for this table and this `text`, which is
 * compared by address. Call this again with text = NULL after the statement.
 */
void rp_owner_statement_declare(const char *text, Oid table);

/* Return the role that has called our code. In a worker, a function counts as a client, too. */
Oid rp_client_role(void);
/* Return whether a client has called our code with another role's rights: SECURITY DEFINER. */
bool rp_client_is_definer(void);
/* Return the role to which rp_owner_begin() switches: the owner, or a client without its rights. */
Oid rp_owner_or_client(Oid owner);

/*
 * The stack of actors. Only the files of this folder use it.
 */

typedef enum RpActorKind
{
	RP_AS_ITSELF,  /* rp_owner_leave() */
	RP_AS_CATALOG, /* rp_owner_leave_for_catalog() */
	/* the following kinds run code of users */
	RP_AS_ROLE,
	RP_AS_UNRESTRICTED_ROLE,
	RP_AS_OWNER,
	/* and these last ones keep the settings of the actor below them */
	RP_AS_BUILDER, /* rp_owner_begin_session() */
	RP_AS_FUNCTION /* one call of a function: calls.c */
} RpActorKind;

typedef struct RpActor
{
	RpActorKind kind;
	Oid role;
	Oid session;     /* session_user in a worker; InvalidOid: `role` */
	bool pins;       /* use the fixed settings */
	bool for_table;  /* RP_CALLED_FOR_TABLE */
	bool is_guarded; /* rp_client_begin_guarded() */
	bool is_several; /* rp_owner_begin_several() */

	/* actor.c sets the rest */
	SubTransactionId subtransaction; /* in which it began */
	int began_in;                    /* number of running calls at that time */
	Oid user;                        /* in effect; SECURITY DEFINER may have changed it */
	int security_context;
	Oid before_user; /* user, security context and session user before this actor */
	int before_context;
	RpSessionUser before_session;
	int settings_level;    /* 0: closed */
	const char *statement; /* rp_owner_statement_declare() */
	Oid written;           /* the table passed to rp_owner_statement_declare() */
} RpActor;

/* Put an actor on the stack. ERROR if they are nested too deeply. */
void rp_actor_push(RpActor wanted);
/* Go back to the actor before the last one. ERROR if that has exceeded its time limit. */
void rp_actor_pop(void);
/* Return the actor that is in effect, or NULL. */
const RpActor *rp_actor_last(void);

/*
 * Declare that a function is being called. The current user so becomes the client of our code. Pass
 * the result to rp_actor_call_end() after the call, even after an ERROR.
 */
Oid rp_actor_call_begin(void);
void rp_actor_call_end(Oid previous);
/*
 * Call this before a function runs that can use the state of the session. It gives the session to
 * the role whose code is running (leftovers.c). It does nothing in a client's session.
 */
void rp_session_hand_over(void);

#endif /* RP_RIGHTS_ACTOR_H */
