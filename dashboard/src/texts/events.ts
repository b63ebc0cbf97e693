/**
 * The events of a cluster in Spanish and French, by code. core/events/english.ts has the English templates,
 * and explains the braces. A translation may leave out a parameter, such as a `{detail}` that exists only in English.
 */
import type { Code, ParameterName, Placeholder } from '#core/events/phrase.js';
import { REQUEST_EVENT_TEXTS } from './request-events.js';

type Translations = Readonly<Record<Code, readonly [es: string, fr: string]>>;

/** Makes the compiler reject a table that lacks a code, or that uses a parameter which the event does not have. */
function checkTranslations<const Table extends Translations>(
  table: Table & {
    [C in Code]: Placeholder<Table[C][number]> extends ParameterName<C> ? unknown : never;
  },
): Translations {
  return table;
}

export const EVENT_TEXTS = checkTranslations({
  // Building blocks.
  verbatim: ['{text}', '{text}'],
  list: ['{First}; {Second}', '{First} ; {Second}'],
  'of-node': ['#{node} {Fact}', '#{node} {Fact}'],
  'of-proxy': ['proxy: {Fact}', 'proxy : {Fact}'],
  'one-entry': ['la entrada {first}', 'l’entrée {first}'],
  'several-entries': ['las entradas {first} a {last}', 'les entrées {first} à {last}'],
  'one-request': ['{count} petición', '{count} requête'],
  'several-requests': ['{count} peticiones', '{count} requêtes'],
  position: ['mandato {term}, índice {index}', 'mandat {term}, index {index}'],
  leader: ['líder', 'leader'],
  follower: ['seguidor', 'suiveur'],
  candidate: ['candidato', 'candidat'],
  'pre-candidate': ['precandidato', 'pré-candidat'],
  learner: ['aprendiz', 'apprenant'],

  // Raft: how a voter answers, and why.
  'pre-vote-granted': [
    'votaría a #{node}: no oigo a ningún líder, y {Reason}',
    'voterait pour #{node} : je n’entends aucun leader, et {Reason}',
  ],
  'pre-vote-refused': [
    'niega su voto previo a #{node}: {Reason}',
    'refuse son pré-vote à #{node} : {Reason}',
  ],
  'pre-vote-withdrawn': [
    'deja que #{node} se presente antes, porque los dos piden votos previos a la vez',
    'laisse #{node} se présenter d’abord, car tous deux demandent des pré-votes en même temps',
  ],
  'vote-ignored': [
    'ignora la petición de voto de #{node}: {Reason}',
    'ignore la demande de vote de #{node} : {Reason}',
  ],
  'vote-refused': ['niega su voto a #{node}: {Reason}', 'refuse son vote à #{node} : {Reason}'],
  'vote-granted': [
    'vota a #{node} en el mandato {term}: {Reason}',
    'vote pour #{node} au mandat {term} : {Reason}',
  ],
  'both-logs-empty': ['los dos registros están vacíos', 'les deux journaux sont vides'],
  'candidate-log-empty': ['su registro está vacío', 'son journal est vide'],
  'voter-log-empty': ['mi registro está vacío', 'mon journal est vide'],
  'log-older': [
    'su última entrada ({Candidate}) es más antigua que la mía ({Voter})',
    'sa dernière entrée ({Candidate}) est plus ancienne que la mienne ({Voter})',
  ],
  'log-up-to-date': [
    'su última entrada ({Candidate}) no es más antigua que la mía ({Voter})',
    'sa dernière entrée ({Candidate}) n’est pas plus ancienne que la mienne ({Voter})',
  ],
  'already-voted': [
    'ha votado a {candidate} en el mandato {term}',
    'il a voté pour {candidate} au mandat {term}',
  ],
  'term-has-leader': [
    '#{node} es el líder del mandato {term}',
    '#{node} est le leader du mandat {term}',
  ],
  'waits-for-data': [
    'aún no tiene datos, y puede que otros sí',
    'il n’a pas encore de données, et d’autres en ont peut-être',
  ],
  'older-term': [
    'su mandato {term} es anterior al mío, {ownTerm}',
    'son mandat {term} est antérieur au mien, {ownTerm}',
  ],
  'voter-leads': ['yo soy el líder', 'je suis le leader'],
  'some-leader-alive': ['oigo a un líder', 'j’entends un leader'],
  'leader-alive': ['oigo al líder, #{node}', 'j’entends le leader, #{node}'],

  // Raft: campaigns.
  'pre-vote-started': ['pide votos previos: {Reason}', 'demande des pré-votes : {Reason}'],
  'leader-disconnected': [
    'se ha perdido la conexión con el líder',
    'la connexion au leader est perdue',
  ],
  'election-timeout': ['su plazo de elección se ha agotado', 'son délai d’élection a expiré'],
  'heartbeat-late': [
    'el latido del líder se retrasa más de {ms} ms',
    'le battement du leader a plus de {ms} ms de retard',
  ],
  'election-started': [
    'pide votos en el mandato {term}: {Reason}',
    'demande des votes au mandat {term} : {Reason}',
  ],
  'transfer-from-leader': ['su líder le cede el liderazgo', 'son leader lui passe la main'],
  'transfer-from': ['#{node} le cede el liderazgo', '#{node} lui passe la main'],
  'pre-vote-won': [
    'podría contar con el voto de {voters}',
    'il pourrait compter sur la voix de {voters}',
  ],
  'no-campaign': ['no se presenta: {Reason}', 'ne se présente pas : {Reason}'],
  'installing-snapshot': [
    'una instantánea va a sustituir a su registro',
    'un instantané va remplacer son journal',
  ],
  'log-incomplete': [
    'su disco perdió entradas hasta la {index}, que ya había aceptado',
    'son disque a perdu des entrées jusqu’à {index}, qu’il avait acceptées',
  ],
  'no-data': ['aún no tiene datos', 'il n’a pas encore de données'],
  'not-a-voter': ['no tiene voto', 'il n’a pas le droit de vote'],
  'election-won': [
    'lidera en el mandato {term} con los votos de {voters} ({count} de {total})',
    'dirige au mandat {term} avec les votes de {voters} ({count} sur {total})',
  ],
  'role-ended': ['deja de ser {Role}: {Reason}', 'cesse d’être {Role} : {Reason}'],
  'newer-term': [
    've el mandato {term} de #{node}: el mío es {ownTerm}',
    'voit le mandat {term} de #{node} : le mien est {ownTerm}',
  ],

  // Raft: replication, reads and snapshots.
  'old-leader-refused': [
    'rechaza a #{node}, líder del mandato {term}: este es el mandato {ownTerm}',
    'refuse #{node}, leader du mandat {term} : c’est le mandat {ownTerm}',
  ],
  'entries-refused': [
    'rechaza las entradas de #{node} tras ({Previous}): {Reason}',
    'refuse les entrées de #{node} après ({Previous}) : {Reason}',
  ],
  'log-ends': ['mi registro termina en {index}', 'mon journal finit à {index}'],
  'term-differs': ['mi entrada allí es del mandato {term}', 'mon entrée y est du mandat {term}'],
  'log-truncated': [
    'corta su registro desde la entrada {index} del mandato {term}: el líder tiene allí una del mandato {leaderTerm}',
    'coupe son journal dès l’entrée {index} du mandat {term} : le leader y en a une du mandat {leaderTerm}',
  ],
  probing: [
    'busca la última entrada que comparte con #{node}: rechazó las posteriores a la {refusedIndex}, y {Hint}; ahora desde la {nextIndex}',
    'cherche la dernière entrée commune avec #{node} : il a refusé celles après {refusedIndex}, et {Hint} ; maintenant dès {nextIndex}',
  ],
  'has-no-entry': ['no tiene ninguna', 'n’en a aucune'],
  'has-entry': ['tiene ({Position})', 'a ({Position})'],
  'commit-delayed': [
    'no confirma la entrada {index}, que tiene una mayoría: es del mandato {term}, y solo cuentan las del mandato {ownTerm}',
    'ne valide pas l’entrée {index}, qu’une majorité possède : elle est du mandat {term}, et seules comptent celles du mandat {ownTerm}',
  ],
  'first-commit': [
    'confirma la entrada {index} y todas las anteriores',
    'valide l’entrée {index} et toutes les précédentes',
  ],
  'reads-delayed': [
    'retrasa las lecturas hasta confirmar una entrada de su mandato',
    'retarde les lectures jusqu’à valider une entrée de son mandat',
  ],
  'reads-cancelled': [
    'cancela sus lecturas: el líder no ha respondido en un plazo de elección',
    'annule ses lectures : le leader n’a pas répondu pendant un délai d’élection',
  ],
  'invalid-message': [
    'ignora un mensaje no válido de #{node}',
    'ignore un message non valide de #{node}',
  ],
  'invalid-acknowledgement': [
    'ignora a #{node}, que acepta la entrada {index}: su propio registro termina en {lastIndex}',
    'ignore #{node}, qui accepte l’entrée {index} : son propre journal finit à {lastIndex}',
  ],
  'sending-snapshot': [
    'envía su instantánea {index} a #{node}, que necesita la entrada {nextIndex}, anterior a las que tiene en memoria',
    'envoie son instantané {index} à #{node}, qui a besoin de l’entrée {nextIndex}, antérieure à celles en mémoire',
  ],
  'receiving-snapshot': [
    'recibe la instantánea {index} ({bytes} bytes): su registro termina en {lastIndex}',
    'reçoit l’instantané {index} ({bytes} octets) : son journal finit à {lastIndex}',
  ],
  'snapshot-received': ['ha instalado la instantánea {index}', 'a installé l’instantané {index}'],

  // Raft: the end of a leadership.
  'clock-outvoted': [
    'tiene mal el reloj, así que #{node} debe ser el líder; corrige la hora de esta máquina',
    'a une horloge fausse, donc #{node} doit être leader ; corrigez l’heure de cette machine',
  ],
  'not-ready-to-lead': [
    'aún aplica su registro, y otro votante está listo para ser líder',
    'applique encore son journal, et un autre votant est prêt à être leader',
  ],
  'transfer-started': ['cede el liderazgo a #{node}', 'passe la main à #{node}'],
  'transfer-failed': ['no cede el liderazgo', 'ne passe pas la main'],
  'steps-down': ['dimite: {Reason}', 'démissionne : {Reason}'],
  'disk-slow': ['su disco no da abasto', 'son disque ne suit pas'],
  'disk-slow-no-transferee': [
    'su disco no da abasto, y ningún otro votante responde',
    'son disque ne suit pas, et aucun autre votant ne répond',
  ],
  'quorum-lost': [
    'no ha oído a una mayoría en un plazo de elección',
    'il n’a pas entendu de majorité pendant un délai d’élection',
  ],
  'not-a-member': ['ya no es miembro', 'il n’est plus membre'],

  // Reports of a node.
  role: ['es {Role} en el mandato {term}', 'est {Role} au mandat {term}'],
  'role-without-leader': [
    'es {Role} en el mandato {term}, y no conoce ningún líder',
    'est {Role} au mandat {term}, et ne connaît pas de leader',
  ],
  'role-with-leader': [
    'es {Role} en el mandato {term}, con #{leader} como líder',
    'est {Role} au mandat {term}, avec #{leader} pour leader',
  ],
  voters: ['conoce a los votantes {voters}', 'connaît les votants {voters}'],
  'voters-and-learners': [
    'conoce a los votantes {voters} y a los aprendices {learners}',
    'connaît les votants {voters} et les apprenants {learners}',
  ],
  'membership-refused': ['rechaza un cambio de miembros', 'refuse un changement de membres'],
  'snapshot-saved': [
    'guarda la instantánea del índice {index}, {bytes} bytes',
    'enregistre l’instantané de l’index {index}, {bytes} octets',
  ],
  'snapshot-installed': [
    'instala la instantánea del índice {index}, {bytes} bytes',
    'installe l’instantané de l’index {index}, {bytes} octets',
  ],
  'snapshot-damaged': [
    'la instantánea del índice {index} está dañada',
    'l’instantané de l’index {index} est endommagé',
  ],
  'snapshot-failed': [
    'abandona la instantánea del índice {index}: {detail}',
    'abandonne l’instantané de l’index {index} : {detail}',
  ],
  recovered: [
    'recuperó su registro hasta {last}, y aplicó hasta {applied}',
    'a retrouvé son journal jusqu’à {last}, et appliqué jusqu’à {applied}',
  ],
  'recovered-with-repairs': [
    'recuperó su registro hasta {last}, aplicó hasta {applied}, y ordenó sus archivos',
    'a retrouvé son journal jusqu’à {last}, appliqué jusqu’à {applied}, et rangé ses fichiers',
  ],
  'write-unknown': [
    'no puede saber si una escritura pendiente se confirmará: {code}',
    'ne peut pas savoir si une écriture en attente sera validée : {code}',
  ],
  'write-refused': ['rechaza una petición: {code}', 'refuse une requête : {code}'],
  'request-error': [
    'una petición ha terminado con un error inesperado',
    'une requête a fini par une erreur inattendue',
  ],
  'command-refused': ['rechaza una orden: {detail}', 'refuse une commande : {detail}'],
  'no-disk-space': [
    'deja de escribir, porque su disco está lleno: {detail}',
    'cesse d’écrire, car son disque est plein : {detail}',
  ],
  'disk-failed': [
    'deja de escribir, porque su disco ha fallado: {detail}',
    'cesse d’écrire, car son disque est en panne : {detail}',
  ],
  'unreadable-entry': ['entrada ilegible: {detail}', 'entrée illisible : {detail}'],
  'state-differs': ['su estado difiere: {detail}', 'son état diffère : {detail}'],
  'was-paused': [
    'no se ha ejecutado durante {seconds} s: su proceso o su máquina estaba en pausa o sobrecargada',
    'ne s’est pas exécuté pendant {seconds} s : son processus ou son hôte était en pause ou surchargé',
  ],
  'state-agrees': [
    'sus datos ya no difieren de los de otros nodos',
    'ses données ne diffèrent plus de celles des autres nœuds',
  ],
  'entries-lost': [
    'su disco perdió las entradas {first} a {last}, que ya tenía guardadas',
    'son disque a perdu les entrées {first} à {last}, qu’il avait enregistrées',
  ],

  ...REQUEST_EVENT_TEXTS,

  // Processes.
  'process-up': ['está en marcha', 'est en marche'],
  'process-down': ['está caído', 'est arrêté'],
  'process-paused': ['queda en pausa', 'est suspendu'],
  exited: ['ha terminado', 's’est arrêté'],
  'start-refused': ['se niega a arrancar', 'refuse de démarrer'],
  'connection-refused': [
    'rechaza la conexión de #{node}: su disco se borró o se cambió',
    'refuse la connexion de #{node} : son disque a été effacé ou remplacé',
  ],
  unreachable: ['no responde al proxy', 'ne répond pas au proxy'],
  'needs-restart': ['hay que reiniciar #{node}: {detail}', 'il faut redémarrer #{node} : {detail}'],

  // Injected faults.
  'disk-stalls': ['tiene un disco que no responde', 'a un disque qui ne répond pas'],
  'disk-full': ['tiene el disco lleno', 'a un disque plein'],
  'disk-fails': ['tiene un disco que falla', 'a un disque en panne'],
  'disk-works': ['vuelve a tener un disco que funciona', 'a de nouveau un disque qui fonctionne'],
  'cut-from-clients': [
    'no envía nada a proxies ni a clientes',
    'n’envoie rien aux proxys ni aux clients',
  ],
  'cut-from-node': ['no envía nada a #{node}', 'n’envoie rien à #{node}'],
  'isolated-from-all': ['#{node} está aislado de los demás', '#{node} est isolé des autres'],
  'isolated-from': ['#{node} está aislado de {peers}', '#{node} est isolé de {peers}'],
  'cannot-send-to-all': [
    '#{node} no puede enviar a ningún nodo',
    '#{node} ne peut envoyer à aucun nœud',
  ],
  'cannot-send-to': ['#{node} no puede enviar a {peers}', '#{node} ne peut pas envoyer à {peers}'],
  'cannot-receive-from-all': [
    '#{node} no puede recibir de ningún nodo',
    '#{node} ne peut recevoir d’aucun nœud',
  ],
  'cannot-receive-from': [
    '#{node} no puede recibir de {peers}',
    '#{node} ne peut pas recevoir de {peers}',
  ],
  'message-loss': [
    'se pierde el {percent} % de los mensajes de Raft',
    '{percent} % des messages de Raft sont perdus',
  ],

  // What an action of the user has done.
  killed: ['es matado', 'est tué'],
  'power-lost': ['se queda sin corriente', 'perd le courant'],
  started: ['arranca', 'démarre'],
  resumed: ['se reanuda', 'reprend'],
  'stop-requested': ['recibe la orden de detenerse', 'reçoit l’ordre de s’arrêter'],
  wiped: ['tiene un disco nuevo y vacío', 'a un nouveau disque, vide'],
  healed: ['se quitan todos los fallos', 'toutes les pannes sont supprimées'],
  'timeout-requested': [
    'recibe la orden de agotar su plazo de elección',
    'reçoit l’ordre de faire expirer son délai d’élection',
  ],
  'transfer-requested': [
    'recibe la orden de ceder el liderazgo a #{node}',
    'reçoit l’ordre de passer la main à #{node}',
  ],
  'link-cut': ['se corta el enlace de #{from} a #{to}', 'le lien de #{from} vers #{to} est coupé'],
  'link-restored': [
    'se restablece el enlace de #{from} a #{to}',
    'le lien de #{from} vers #{to} est rétabli',
  ],
  isolated: ['queda aislado de los demás nodos', 'est isolé des autres nœuds'],
  'message-dropped': [
    'se pierde un mensaje de #{from} a #{to}',
    'un message de #{from} vers #{to} est perdu',
  ],
  'network-changed': [
    'los mensajes tardan {ms} ms ± {jitter} %, y {Loss}',
    'les messages mettent {ms} ms ± {jitter} %, et {Loss}',
  ],
  joins: [
    'se une al clúster, primero como aprendiz',
    'rejoint le cluster, d’abord comme apprenant',
  ],
  leaves: ['deja el clúster', 'quitte le cluster'],
  'switched-off': ['se apaga, porque ya no es miembro', 'est éteint, car il n’est plus membre'],
  'timers-aligned': [
    'todos los plazos de elección se agotan en {ms} ms',
    'tous les délais d’élection expirent dans {ms} ms',
  ],
  'timers-aligned-with-leader': [
    'todos los plazos de elección se agotan en {ms} ms, salvo que el líder los reinicie',
    'tous les délais d’élection expirent dans {ms} ms, sauf si le leader les relance',
  ],

  // What the user has asked a running cluster to do.
  'dashboard-action': ['orden desde el panel: {Action}', 'commande du tableau de bord : {Action}'],
  'dashboard-action-failed': [
    'panel: {Action} ha fallado: {detail}',
    'tableau de bord : {Action} a échoué : {detail}',
  ],
  'request-via-proxy': ['{type} {key} a través del proxy', '{type} {key} par le proxy'],
  'request-at-node': ['{type} {key} en #{node}', '{type} {key} sur #{node}'],
  'do-kill': ['matar a #{node}', 'tuer #{node}'],
  'do-stop': ['detener a #{node}', 'arrêter #{node}'],
  'do-start': ['arrancar a #{node}', 'démarrer #{node}'],
  'do-pause': ['pausar a #{node}', 'suspendre #{node}'],
  'do-resume': ['reanudar a #{node}', 'reprendre #{node}'],
  'do-isolate': ['aislar a #{node}', 'isoler #{node}'],
  'do-remove-node': ['quitar a #{node}', 'retirer #{node}'],
  'do-add-node': ['añadir un nodo', 'ajouter un nœud'],
  'do-expire': ['agotar el plazo de #{node}', 'faire expirer le délai de #{node}'],
  'do-transfer': ['ceder el liderazgo a #{node}', 'passer la main à #{node}'],
  'do-cut': ['cortar el enlace de #{from} a #{to}', 'couper le lien de #{from} vers #{to}'],
  'do-heal-link': [
    'restablecer el enlace de #{from} a #{to}',
    'rétablir le lien de #{from} vers #{to}',
  ],
  'do-break-disk': ['averiar el disco de #{node}', 'casser le disque de #{node}'],
  'do-repair-disk': ['reparar el disco de #{node}', 'réparer le disque de #{node}'],
  'do-heal': ['quitar todos los fallos', 'supprimer toutes les pannes'],

  // Why the playground refuses an action.
  'no-such-node': ['no existe el nodo {node}', 'le nœud {node} n’existe pas'],
  'not-running': ['el nodo no está en marcha', 'le nœud n’est pas en marche'],
  'already-in-state': ['el nodo ya está en ese estado', 'le nœud est déjà dans cet état'],
  'disk-unchanged': ['el disco ya está en ese estado', 'le disque est déjà dans cet état'],
  'not-paused': ['el nodo no está en pausa', 'le nœud n’est pas suspendu'],
  'still-paused': [
    'el nodo está en pausa; reanúdelo o mátelo antes',
    'le nœud est suspendu ; reprenez-le ou tuez-le d’abord',
  ],
  'still-starting': [
    'el nodo aún está arrancando; espere, o mátelo',
    'le nœud démarre encore ; attendez, ou tuez-le',
  ],
  'still-running': [
    'el nodo está en marcha; deténgalo o mátelo antes',
    'le nœud est en marche ; arrêtez-le ou tuez-le d’abord',
  ],
  'no-faults': ['no hay fallos', 'il n’y a pas de panne'],
  'no-election-timer': [
    'el líder no tiene plazo de elección',
    'le leader n’a pas de délai d’élection',
  ],
  'too-few-timers': [
    'corren menos de dos plazos de elección',
    'moins de deux délais d’élection sont en cours',
  ],
  'no-leader': ['no hay líder', 'il n’y a pas de leader'],
  'link-to-itself': [
    'un enlace necesita dos nodos distintos',
    'un lien demande deux nœuds différents',
  ],
  'link-already-cut': ['el enlace ya está cortado', 'le lien est déjà coupé'],
  'link-not-cut': ['el enlace no está cortado', 'le lien n’est pas coupé'],
  'message-arrived': ['el mensaje ya ha llegado', 'le message est déjà arrivé'],
  'message-reliable': [
    'solo se pueden perder los mensajes de Raft',
    'seuls les messages de Raft peuvent être perdus',
  ],
  'network-unchanged': ['la red ya es así', 'le réseau est déjà ainsi'],
  'too-many-nodes': ['el máximo es de {count} nodos', 'le maximum est de {count} nœuds'],
  'no-spare-node': [
    'esta simulación no admite más nodos nuevos; empiece otra',
    'cette simulation n’admet plus de nouveau nœud ; commencez-en une autre',
  ],
  'last-voter': ['es el único nodo con voto', 'c’est le seul nœud votant'],
  'membership-changing': [
    'hay un cambio de miembros en curso; espere a que termine',
    'un changement de membres est en cours ; attendez sa fin',
  ],

  // Warnings about the settings of the playground.
  'timeout-too-short': [
    'el plazo de elección debe ser de al menos {ms} ms: si no, los seguidores sustituyen a un líder que funciona',
    'le délai d’élection doit être d’au moins {ms} ms : sinon les suiveurs remplacent un leader qui fonctionne',
  ],
  'elections-impossible': [
    'una respuesta tarda {ms} ms, más que cualquier plazo: nadie puede ganar una elección',
    'une réponse met {ms} ms, plus que tout délai : personne ne peut gagner une élection',
  ],
  'elections-unreliable': [
    'las respuestas pueden tardar más que el plazo: las elecciones fallan a menudo',
    'les réponses peuvent dépasser le délai : les élections échouent souvent',
  ],
  'elections-slow': [
    'casi todos los mensajes necesitan varios intentos: las elecciones tardan',
    'la plupart des messages demandent plusieurs essais : les élections durent',
  ],

  // Calls in the playground, and their results.
  set: ['escribir {key} = {value}', 'écrire {key} = {value}'],
  'set-if-absent': [
    'escribir {key} = {value} si la clave no existe',
    'écrire {key} = {value} si la clé n’existe pas',
  ],
  'set-if-equal': [
    'escribir {key} = {value} si el valor es {expected}',
    'écrire {key} = {value} si la valeur est {expected}',
  ],
  get: ['leer {key}', 'lire {key}'],
  'stale-get': ['leer {key} sin garantía', 'lire {key} sans garantie'],
  delete: ['borrar {key}', 'supprimer {key}'],
  'call-to-proxy': [
    'llamada {call}: {Request}, enviada al proxy',
    'appel {call} : {Request}, envoyé au proxy',
  ],
  'call-to-node': [
    'llamada {call}: {Request}, enviada a #{node}',
    'appel {call} : {Request}, envoyé à #{node}',
  ],
  'call-answered': [
    'llamada {call}, {Request}: {Result}, responde #{node} en la revisión {revision}',
    'appel {call}, {Request} : {Result}, réponse de #{node} à la révision {revision}',
  ],
  'call-failed': ['llamada {call}, {Request}: {Failure}', 'appel {call}, {Request} : {Failure}'],
  done: ['hecho', 'fait'],
  'no-such-key': ['la clave no existe', 'la clé n’existe pas'],
  'condition-false': ['la condición no se cumple', 'la condition est fausse'],
  'not-done-no-leader': ['no se hizo, porque no hay líder', 'pas fait, faute de leader'],
  'not-done-timeout': ['no se hizo a tiempo', 'pas fait à temps'],
  'not-done': ['no se hizo', 'pas fait'],
  refused: ['rechazada', 'refusé'],
  unknown: ['no se sabe si se hizo', 'on ne sait pas si cela a été fait'],

  // Violated safety properties.
  violated: ['no se cumple: {Violation}', 'propriété violée : {Violation}'],
  violation: ['{Property}', '{Property}'],
  'property:InvariantBroken': [
    'un nodo ha encontrado una contradicción en su propio estado',
    'un nœud a trouvé une contradiction dans son propre état',
  ],
  'property:acknowledged means committed': [
    'un cliente recibe su respuesta solo tras la confirmación',
    'un client ne reçoit sa réponse qu’après la validation',
  ],
  'property:commit durability': [
    'una entrada confirmada está en los discos de una mayoría',
    'une entrée validée est sur les disques d’une majorité',
  ],
  'property:commit of the own term': [
    'un líder cuenta copias solo de las entradas de su propio mandato',
    'un leader ne compte les copies que pour les entrées de son propre mandat',
  ],
  'property:one vote a term': [
    'un nodo vota una sola vez por mandato',
    'un nœud ne vote qu’une fois par mandat',
  ],
  'property:durable is on disk': [
    'lo que un nodo da por guardado está en su disco',
    'ce qu’un nœud croit enregistré est sur son disque',
  ],
  'property:durable stays durable': [
    'lo guardado sobrevive a un reinicio',
    'ce qui est enregistré survit à un redémarrage',
  ],
  'property:elected by a majority': [
    'un líder tiene los votos de una mayoría',
    'un leader a les votes d’une majorité',
  ],
  'property:election safety': [
    'hay como mucho un líder por mandato',
    'il y a au plus un leader par mandat',
  ],
  'property:equal state': [
    'todos los nodos tienen los mismos datos',
    'tous les nœuds ont les mêmes données',
  ],
  'property:leader completeness': [
    'un líder tiene todas las entradas confirmadas',
    'un leader a toutes les entrées validées',
  ],
  'property:log matching': [
    'dos registros con una entrada igual son iguales hasta ella',
    'deux journaux qui ont une même entrée sont égaux jusqu’à elle',
  ],
  'property:monotonic': [
    'un nodo aplica solo entradas confirmadas',
    'un nœud n’applique que des entrées validées',
  ],
  'property:state machine safety': [
    'todos los nodos confirman las mismas entradas',
    'tous les nœuds valident les mêmes entrées',
  ],
});
