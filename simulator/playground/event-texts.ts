/** The sentences of nodes and of the playground, with Spanish and French. translation.ts explains the braces. */
export const EVENT_TEXTS: Readonly<Record<string, readonly [es: string, fr: string]>> = {
  leader: ['líder', 'leader'],
  follower: ['seguidor', 'suiveur'],
  candidate: ['candidato', 'candidat'],
  'pre-candidate': ['precandidato', 'pré-candidat'],
  learner: ['aprendiz', 'apprenant'],
  'is {A} in term {1}': ['es {A} en el mandato {1}', 'est {A} au mandat {1}'],
  'is {A} in term {1}, and knows no leader': [
    'es {A} en el mandato {1}, y no conoce ningún líder',
    'est {A} au mandat {1}, et ne connaît pas de leader',
  ],
  'is {A} in term {1}, led by {2}': [
    'es {A} en el mandato {1}, con {2} como líder',
    'est {A} au mandat {1}, avec {2} pour leader',
  ],
  'knows the voters {x}, learners {y}': [
    'conoce a los votantes {x} y a los aprendices {y}',
    'connaît les votants {x} et les apprenants {y}',
  ],
  'knows the voters {x}': ['conoce a los votantes {x}', 'connaît les votants {x}'],
  'snapshot of index {1} saved, {2} bytes': [
    'guarda la instantánea del índice {1}, {2} bytes',
    'enregistre l’instantané de l’index {1}, {2} octets',
  ],
  'snapshot of index {1} installed, {2} bytes': [
    'instala la instantánea del índice {1}, {2} bytes',
    'installe l’instantané de l’index {1}, {2} octets',
  ],
  'recovered its log up to {1}, applied {2}': [
    'recuperó su registro hasta {1}, y aplicó hasta {2}',
    'a retrouvé son journal jusqu’à {1}, et appliqué jusqu’à {2}',
  ],
  'recovered its log up to {1}, applied {2}; {x}': [
    'recuperó su registro hasta {1}, aplicó hasta {2}, y ordenó sus archivos',
    'a retrouvé son journal jusqu’à {1}, appliqué jusqu’à {2}, et rangé ses fichiers',
  ],
  'write {x} is unknown: {y}': [
    'no sabe si la escritura {x} se hará',
    'ne sait pas si l’écriture {x} sera faite',
  ],
  'write {x} is {y}': ['no hace la escritura {x}', 'ne fait pas l’écriture {x}'],
  'stops writing: {x}': [
    'deja de escribir, por un fallo de su disco',
    'cesse d’écrire, à cause d’une panne de son disque',
  ],
  'its disk lost the entries {1} to {2}, which were safely on it: {x}': [
    'su disco perdió las entradas {1} a {2}, que ya tenía guardadas',
    'son disque a perdu les entrées {1} à {2}, qu’il avait enregistrées',
  ],
  'term {1}, index {2}': ['mandato {1}, índice {2}', 'mandat {1}, index {2}'],
  'both logs are empty': ['los dos registros están vacíos', 'les deux journaux sont vides'],
  'its log is empty': ['su registro está vacío', 'son journal est vide'],
  'my log is empty': ['mi registro está vacío', 'mon journal est vide'],
  'its last entry ({A}) is older than mine ({B})': [
    'su última entrada ({A}) es más antigua que la mía ({B})',
    'sa dernière entrée ({A}) est plus ancienne que la mienne ({B})',
  ],
  'its last entry ({A}) is not older than mine ({B})': [
    'su última entrada ({A}) no es más antigua que la mía ({B})',
    'sa dernière entrée ({A}) n’est pas plus ancienne que la mienne ({B})',
  ],
  'would vote for {1}: I hear no leader, and {A}': [
    'votaría a {1}: no oigo a ningún líder, y {A}',
    'voterait pour {1} : je n’entends aucun leader, et {A}',
  ],
  'refuses its pre-vote to {1}: {A}': [
    'niega su voto previo a {1}: {A}',
    'refuse son pré-vote à {1} : {A}',
  ],
  'lets {1} campaign first, because both ask for pre-votes at the same time': [
    'deja que {1} se presente antes, porque los dos piden votos previos a la vez',
    'laisse {1} se présenter d’abord, car tous deux demandent des pré-votes en même temps',
  ],
  'ignores the vote request of {1}: {A}': [
    'ignora la petición de voto de {1}: {A}',
    'ignore la demande de vote de {1} : {A}',
  ],
  'refuses its vote to {1}: {A}': ['niega su voto a {1}: {A}', 'refuse son vote à {1} : {A}'],
  'votes for {1} in term {2}: {A}': [
    'vota a {1} en el mandato {2}: {A}',
    'vote pour {1} au mandat {2} : {A}',
  ],
  'it has voted for itself in term {1}': [
    'se ha votado a sí mismo en el mandato {1}',
    'il a voté pour lui-même au mandat {1}',
  ],
  'it has voted for {1} in term {2}': [
    'ha votado a {1} en el mandato {2}',
    'il a voté pour {1} au mandat {2}',
  ],
  '{1} leads in term {2}': ['{1} es el líder del mandato {2}', '{1} est le leader du mandat {2}'],
  'it has no data yet, but others do': [
    'aún no tiene datos, pero otros sí',
    'il n’a pas encore de données, mais d’autres en ont',
  ],
  'it has no data yet, but others do: it waits for a leader': [
    'aún no tiene datos, pero otros sí: espera a un líder',
    'il n’a pas encore de données, mais d’autres en ont : il attend un leader',
  ],
  'its term {1} is older than mine, {2}': [
    'su mandato {1} es anterior al mío, {2}',
    'son mandat {1} est antérieur au mien, {2}',
  ],
  'I lead': ['yo soy el líder', 'je suis le leader'],
  'I hear from a leader': ['oigo a un líder', 'j’entends un leader'],
  'I hear from the leader, {1}': ['oigo al líder, {1}', 'j’entends le leader, {1}'],
  'refuses {1}, which led in term {2}: this is term {3}': [
    'rechaza a {1}, líder del mandato {2}: este es el mandato {3}',
    'refuse {1}, leader du mandat {2} : c’est le mandat {3}',
  ],
  'stops being {A}: {B}': ['deja de ser {A}: {B}', 'cesse d’être {A} : {B}'],
  'my log ends at {1}': ['mi registro termina en {1}', 'mon journal finit à {1}'],
  'my entry there is of term {1}': [
    'mi entrada allí es del mandato {1}',
    'mon entrée y est du mandat {1}',
  ],
  'refuses the entries of {1} after ({A}): {B}': [
    'rechaza las entradas de {1} tras ({A}): {B}',
    'refuse les entrées de {1} après ({A}) : {B}',
  ],
  'cuts its log from entry {1} of term {2} on: the leader has one of term {3} there': [
    'corta su registro desde la entrada {1} del mandato {2}: el líder tiene allí una del mandato {3}',
    'coupe son journal dès l’entrée {1} du mandat {2} : le leader y en a une du mandat {3}',
  ],
  'transfers the leadership to {1}': ['cede el liderazgo a {1}', 'passe la main à {1}'],
  'does not transfer the leadership: {x}': ['no cede el liderazgo', 'ne passe pas la main'],
  'asks for pre-votes: {A}': ['pide votos previos: {A}', 'demande des pré-votes : {A}'],
  'the connection to the leader is lost': [
    'se ha perdido la conexión con el líder',
    'la connexion au leader est perdue',
  ],
  'its election timer has expired': [
    'su plazo de elección se ha agotado',
    'son délai d’élection a expiré',
  ],
  "the leader's heartbeat is late by more than {1} ms": [
    'el latido del líder se retrasa más de {1} ms',
    'le battement du leader a plus de {1} ms de retard',
  ],
  'asks for votes in term {1}: {A}': [
    'pide votos en el mandato {1}: {A}',
    'demande des votes au mandat {1} : {A}',
  ],
  'its leader transfers the leadership to it': [
    'su líder le cede el liderazgo',
    'son leader lui passe la main',
  ],
  '{1} transfers the leadership to it': ['{1} le cede el liderazgo', '{1} lui passe la main'],
  '{x} would vote for it': ['tendría el voto de {x}', 'il aurait le vote de {x}'],
  'does not campaign: {A}': ['no se presenta: {A}', 'ne se présente pas : {A}'],
  'a snapshot is about to take the place of its log': [
    'una instantánea va a sustituir a su registro',
    'un instantané va remplacer son journal',
  ],
  'its disk lost entries up to {1}, which it had confirmed': [
    'su disco perdió entradas hasta la {1}, que ya había aceptado',
    'son disque a perdu des entrées jusqu’à {1}, qu’il avait acceptées',
  ],
  'it has no vote': ['no tiene voto', 'il n’a pas le droit de vote'],
  'leads in term {1} by the votes of {x}': [
    'es el líder del mandato {1} con los votos de {x}',
    'est le leader du mandat {1} avec les votes de {x}',
  ],
  'searches for the last entry that {1} shares: it refused the entries after {2}, and {A}; now from entry {3} on':
    [
      'busca la última entrada que comparte con {1}: rechazó las posteriores a la {2}, y {A}; ahora desde la {3}',
      'cherche la dernière entrée commune avec {1} : il a refusé celles après {2}, et {A} ; maintenant dès {3}',
    ],
  'has none': ['no tiene ninguna', 'n’en a aucune'],
  'has ({A})': ['tiene ({A})', 'a ({A})'],
  'does not commit entry {1}, which a quorum has: it is of term {2}, and only entries of term {3} count':
    [
      'no confirma la entrada {1}, que tiene una mayoría: es del mandato {2}, y solo cuentan las del mandato {3}',
      'ne valide pas l’entrée {1}, qu’une majorité possède : elle est du mandat {2}, et seules comptent celles du mandat {3}',
    ],
  'commits entry {1}, of its own term, and all before it': [
    'confirma la entrada {1}, de su propio mandato, y todas las anteriores',
    'valide l’entrée {1}, de son propre mandat, et toutes les précédentes',
  ],
  'delays reads until it has committed an entry of its term': [
    'retrasa las lecturas hasta confirmar una entrada de su mandato',
    'retarde les lectures jusqu’à valider une entrée de son mandat',
  ],
  'cancels its reads: {x} has not answered for an election timeout': [
    'cancela sus lecturas: el líder no ha respondido en un plazo de elección',
    'annule ses lectures : le leader n’a pas répondu pendant un délai d’élection',
  ],
  'ignores a {x} of {1}: {y}': [
    'ignora un mensaje no válido de {1}',
    'ignore un message non valide de {1}',
  ],
  'ignores {1}, which acknowledges entry {2}: its own log ends at {3}': [
    'ignora a {1}, que acepta la entrada {2}: su propio registro termina en {3}',
    'ignore {1}, qui accepte l’entrée {2} : son propre journal finit à {3}',
  ],
  'sees term {1} of {2}: mine is {3}': [
    've el mandato {1} de {2}: el mío es {3}',
    'voit le mandat {1} de {2} : le mien est {3}',
  ],
  'steps down: {A}': ['dimite: {A}', 'démissionne : {A}'],
  'its disk does not keep up{x}': ['su disco no da abasto', 'son disque ne suit pas'],
  'it has not heard from a quorum for an election timeout': [
    'no ha oído a una mayoría en un plazo de elección',
    'il n’a pas entendu de majorité pendant un délai d’élection',
  ],
  'it is not a member any more': ['ya no es miembro', 'il n’est plus membre'],
  'receives the snapshot {1} ({2} bytes): its log ends at {3}': [
    'recibe la instantánea {1} ({2} bytes): su registro termina en {3}',
    'reçoit l’instantané {1} ({2} octets) : son journal finit à {3}',
  ],
  'has installed the snapshot {1}': [
    'ha instalado la instantánea {1}',
    'a installé l’instantané {1}',
  ],
  'sends its snapshot {1} to {2}, which needs entry {3}, before its first entry in memory': [
    'envía su instantánea {1} a {2}, que necesita la entrada {3}, anterior a las que tiene en memoria',
    'envoie son instantané {1} à {2}, qui a besoin de l’entrée {3}, antérieure à celles en mémoire',
  ],
  'refuses the connection of {1}: {x}': [
    'rechaza la conexión de {1}',
    'refuse la connexion de {1}',
  ],
  'refuses to start: {x}': ['se niega a arrancar', 'refuse de démarrer'],
  'has exited': ['ha terminado', 's’est arrêté'],
  runs: ['está en marcha', 'est en marche'],
  'is down': ['está caído', 'est arrêté'],
  'is frozen': ['está en pausa', 'est suspendu'],
  'is killed': ['es matado', 'est tué'],
  'loses power': ['se queda sin corriente', 'perd le courant'],
  'is started': ['arranca', 'démarre'],
  'is paused': ['queda en pausa', 'est suspendu'],
  'is resumed': ['se reanuda', 'reprend'],
  'is asked to stop': ['recibe la orden de detenerse', 'reçoit l’ordre de s’arrêter'],
  'has a new, empty disk': ['tiene un disco nuevo y vacío', 'a un nouveau disque, vide'],
  'has a disk that does not respond': [
    'tiene un disco que no responde',
    'a un disque qui ne répond pas',
  ],
  'has a full disk': ['tiene el disco lleno', 'a un disque plein'],
  'has a disk that fails': ['tiene un disco que falla', 'a un disque en panne'],
  'has a working disk again': [
    'vuelve a tener un disco que funciona',
    'a de nouveau un disque qui fonctionne',
  ],
  'all faults are removed': ['se quitan todos los fallos', 'toutes les pannes sont supprimées'],
  'gets the request to let its election timer expire': [
    'recibe la orden de agotar su plazo de elección',
    'reçoit l’ordre de faire expirer son délai d’élection',
  ],
  'gets the request to transfer the leadership to {1}': [
    'recibe la orden de ceder el liderazgo a {1}',
    'reçoit l’ordre de passer la main à {1}',
  ],
  'the link from {1} to {2} is cut': [
    'se corta el enlace de {1} a {2}',
    'le lien de {1} vers {2} est coupé',
  ],
  'the link from {1} to {2} is restored': [
    'se restablece el enlace de {1} a {2}',
    'le lien de {1} vers {2} est rétabli',
  ],
  'is isolated from all other nodes': [
    'queda aislado de los demás nodos',
    'est isolé des autres nœuds',
  ],
  'a message from {1} to {2} is lost': [
    'se pierde un mensaje de {1} a {2}',
    'un message de {1} vers {2} est perdu',
  ],
  'messages take {1} ms ± {2} %, and {A}': [
    'los mensajes tardan {1} ms ± {2} %, y {A}',
    'les messages mettent {1} ms ± {2} %, et {A}',
  ],
  "{1} % of Raft's messages are lost": [
    'se pierde el {1} % de los mensajes de Raft',
    '{1} % des messages de Raft sont perdus',
  ],
  'joins the cluster, first as a learner': [
    'se une al clúster, primero como aprendiz',
    'rejoint le cluster, d’abord comme apprenant',
  ],
  'leaves the cluster': ['deja el clúster', 'quitte le cluster'],
  'is switched off, because it is no longer a member': [
    'se apaga, porque ya no es miembro',
    'est éteint, car il n’est plus membre',
  ],
  'all election timers expire in {1} ms{x}': [
    'todos los plazos de elección se agotan en {1} ms',
    'tous les délais d’élection expirent dans {1} ms',
  ],
  'the disk of {1} stalls': ['el disco de {1} se atasca', 'le disque de {1} se bloque'],
  'the disk of {1} is full': ['el disco de {1} está lleno', 'le disque de {1} est plein'],
  'the disk of {1} fails': ['el disco de {1} falla', 'le disque de {1} est en panne'],
  '{1} is paused': ['{1} está en pausa', '{1} est suspendu'],
  '{1} is isolated from all others': ['{1} está aislado de los demás', '{1} est isolé des autres'],
  '{1} is isolated from {x}': ['{1} está aislado de {x}', '{1} est isolé de {x}'],
  '{1} cannot send to any node': [
    '{1} no puede enviar a ningún nodo',
    '{1} ne peut envoyer à aucun nœud',
  ],
  '{1} cannot send to {x}': ['{1} no puede enviar a {x}', '{1} ne peut pas envoyer à {x}'],
  '{1} cannot receive from any node': [
    '{1} no puede recibir de ningún nodo',
    '{1} ne peut recevoir d’aucun nœud',
  ],
  '{1} cannot receive from {x}': ['{1} no puede recibir de {x}', '{1} ne peut pas recevoir de {x}'],
  'set {x} = {y} if the key does not exist': [
    'escribir {x} = {y} si la clave no existe',
    'écrire {x} = {y} si la clé n’existe pas',
  ],
  'set {x} = {y} if the value is {z}': [
    'escribir {x} = {y} si el valor es {z}',
    'écrire {x} = {y} si la valeur est {z}',
  ],
  'set {x} = {y}': ['escribir {x} = {y}', 'écrire {x} = {y}'],
  'stale get {x}': ['leer {x} sin garantía', 'lire {x} sans garantie'],
  'get {x}': ['leer {x}', 'lire {x}'],
  'delete {x}': ['borrar {x}', 'supprimer {x}'],
  'call {1}: {A}, sent to the proxy': [
    'llamada {1}: {A}, enviada al proxy',
    'appel {1} : {A}, envoyé au proxy',
  ],
  'call {1}: {A}, sent to {2}': [
    'llamada {1}: {A}, enviada a {2}',
    'appel {1} : {A}, envoyé à {2}',
  ],
  'call {1}, {A}: done, answered by {2} at revision {3}': [
    'llamada {1}, {A}: hecho, responde {2} en la revisión {3}',
    'appel {1}, {A} : fait, réponse de {2} à la révision {3}',
  ],
  'call {1}, {A}: no such key, answered by {2} at revision {3}': [
    'llamada {1}, {A}: la clave no existe, responde {2} en la revisión {3}',
    'appel {1}, {A} : la clé n’existe pas, réponse de {2} à la révision {3}',
  ],
  'call {1}, {A}: the condition was false, answered by {2} at revision {3}': [
    'llamada {1}, {A}: la condición no se cumple, responde {2} en la revisión {3}',
    'appel {1}, {A} : la condition est fausse, réponse de {2} à la révision {3}',
  ],
  'call {1}, {A}: {x}, answered by {2} at revision {3}': [
    'llamada {1}, {A}: {x}, responde {2} en la revisión {3}',
    'appel {1}, {A} : {x}, réponse de {2} à la révision {3}',
  ],
  'call {1}, {A}: {B}: {x}': ['llamada {1}, {A}: {B}', 'appel {1}, {A} : {B}'],
  'not-done (no-leader)': ['no se hizo, porque no hay líder', 'pas fait, faute de leader'],
  'not-done (timeout)': ['no se hizo a tiempo', 'pas fait à temps'],
  'not-done ({x})': ['no se hizo', 'pas fait'],
  'refused ({x})': ['rechazada', 'refusé'],
  'unknown{x}': ['no se sabe si se hizo', 'on ne sait pas si cela a été fait'],
  'violated property: {A}: {x}': ['no se cumple: {A}', 'propriété violée : {A}'],
  InvariantBroken: [
    'un nodo ha encontrado una contradicción en su propio estado',
    'un nœud a trouvé une contradiction dans son propre état',
  ],
  'durable is on disk': [
    'lo que un nodo da por guardado está en su disco',
    'ce qu’un nœud croit enregistré est sur son disque',
  ],
  'durable stays durable': [
    'lo guardado sobrevive a un reinicio',
    'ce qui est enregistré survit à un redémarrage',
  ],
  'elected by a majority': [
    'un líder tiene los votos de una mayoría',
    'un leader a les votes d’une majorité',
  ],
  'election safety': ['hay como mucho un líder por mandato', 'il y a au plus un leader par mandat'],
  'equal state': [
    'todos los nodos tienen los mismos datos',
    'tous les nœuds ont les mêmes données',
  ],
  'leader completeness': [
    'un líder tiene todas las entradas confirmadas',
    'un leader a toutes les entrées validées',
  ],
  'log matching': [
    'dos registros con una entrada igual son iguales hasta ella',
    'deux journaux qui ont une même entrée sont égaux jusqu’à elle',
  ],
  monotonic: [
    'un nodo aplica solo entradas confirmadas',
    'un nœud n’applique que des entrées validées',
  ],
  'state machine safety': [
    'todos los nodos confirman las mismas entradas',
    'tous les nœuds valident les mêmes entrées',
  ],
  'the node is not running': ['el nodo no está en marcha', 'le nœud n’est pas en marche'],
  'the node is already {x}': ['el nodo ya está en ese estado', 'le nœud est déjà dans cet état'],
  'its disk already has the state {x}': [
    'el disco ya está en ese estado',
    'le disque est déjà dans cet état',
  ],
  'the node is paused; resume or kill it first': [
    'el nodo está en pausa; reanúdelo o mátelo antes',
    'le nœud est suspendu ; reprenez-le ou tuez-le d’abord',
  ],
  'the leader has no election timer': [
    'el líder no tiene plazo de elección',
    'le leader n’a pas de délai d’élection',
  ],
  'there is no leader': ['no hay líder', 'il n’y a pas de leader'],
  'the message has already arrived': ['el mensaje ya ha llegado', 'le message est déjà arrivé'],
  'a membership change is in progress; wait until it is complete': [
    'hay un cambio de miembros en curso; espere a que termine',
    'un changement de membres est en cours ; attendez sa fin',
  ],
  'fewer than two election timers are running': [
    'corren menos de dos plazos de elección',
    'moins de deux délais d’élection sont en cours',
  ],
  'the election timeout must be at least {1} ms, {x}': [
    'el plazo de elección debe ser de al menos {1} ms: si no, los seguidores sustituyen a un líder sano',
    'le délai d’élection doit être d’au moins {1} ms : sinon les suiveurs remplacent un leader sain',
  ],
  'an answer takes {1} ms, {x}': [
    'una respuesta tarda {1} ms, más que cualquier plazo: nadie puede ganar una elección',
    'une réponse met {1} ms, plus que tout délai : personne ne peut gagner une élection',
  ],
  'answers may take longer than the election timeout: {x}': [
    'las respuestas pueden tardar más que el plazo: las elecciones fallan a menudo',
    'les réponses peuvent dépasser le délai : les élections échouent souvent',
  ],
  'most messages need several attempts: {x}': [
    'casi todos los mensajes necesitan varios intentos: las elecciones tardan',
    'la plupart des messages demandent plusieurs essais : les élections durent',
  ],
};
