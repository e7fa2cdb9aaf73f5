package delivery

// These give the tests of running nodes access to the service's memory and its pipes.

const (
	QuickAnswerTime = quickAnswer
	AnswerLifetime  = answerTime
	MaxOwedBytes    = maxOwedBytes
)

func (d *Service) AnswerBytes() int { return int(d.debts.bytes.Load()) }

func (d *Service) DialledPipes() int { return int(d.dialledPipes.Load()) }

func (d *Service) ForgetRequests() {
	for _, l := range d.lines.list() {
		l.mu.Lock()
		for _, r := range l.served {
			l.endServing(r)
		}
		l.mu.Unlock()
	}
}
